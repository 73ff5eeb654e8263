if(REGENT_RPC AND REGENT_ROCKSDB)
  regent_test(archive_operating_tests SOURCES operating_test.cc DEPS regent_cli regent_entrance)
endif()
