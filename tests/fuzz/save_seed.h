// Saves inputs of the replays as seeds for the fuzzers. Without valid inputs to begin with, a fuzzer rarely gets past a header
// or a checksum.
#pragma once

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>

namespace regent::testing {

// Writes a sample of the inputs to $FUZZ_SEEDS/FUZZER/, if the variable is set. `number` counts the inputs of this fuzzer from 0.
inline void SaveSeed(std::string_view fuzzer, size_t number, std::string_view input) {
  constexpr size_t kStride = 61;  // a prime, because replays cycle through their kinds of input
  const char* const root = std::getenv("FUZZ_SEEDS");
  if (root == nullptr || (number > kStride && number % kStride != 0)) return;
  const std::filesystem::path directory = std::filesystem::path(root) / fuzzer;
  std::filesystem::create_directories(directory);
  std::ofstream file(directory / ("seed-" + std::to_string(number)), std::ios::binary);
  EXPECT_TRUE(file << input << std::flush) << "cannot write a seed to " << directory;
}

}  // namespace regent::testing
