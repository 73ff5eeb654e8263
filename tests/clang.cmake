# The builds with sanitizers use clang, because GCC has neither libFuzzer nor the analysis of thread safety. Clang would take the
# standard library of Debian's older GCC, so this file points it to that of the g++ on the PATH.
execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
cmake_path(GET libgcc PARENT_PATH gcc_folder)
set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${gcc_folder})
