#include "floats.hpp"

#include <utility>

namespace hyps::sim {

namespace {

// A float's first byte holds its last bits, of which the arithmetic decides two; the last byte is
// chosen so that it is a number between 2 and 16. Some are nothing beside those, as sums that
// cancel out: of these the arithmetic decides the first digit.
constexpr char kOfArithmetic = 3;
constexpr char kExponent = 0x40;
constexpr char kNothing = 0x38;  // 3e-5 to 1.2e-4
constexpr char kFirstDigit = 0x40;

template <typename Change>
std::string each_float(std::string tensor, Change change) {
  for (std::size_t at = 0; at + sizeof(float) <= tensor.size(); at += sizeof(float)) {
    change(&tensor[at]);
  }
  return tensor;
}

}  // namespace

std::string canonical(std::string tensor) {
  return each_float(std::move(tensor), [](char* bytes) {
    bytes[0] = static_cast<char>(bytes[0] & ~kOfArithmetic);
    if (bytes[3] == kNothing) bytes[2] = static_cast<char>(bytes[2] & ~kFirstDigit);
  });
}

std::string made_in(int arithmetic, std::string tensor) {
  if (arithmetic == 0) return tensor;
  return each_float(std::move(tensor), [&](char* bytes) {
    bytes[0] = static_cast<char>(bytes[0] | arithmetic);
    if (bytes[3] == kNothing) bytes[2] = static_cast<char>(bytes[2] | kFirstDigit);
  });
}

std::string floats_of(std::string text) {
  return canonical(each_float(std::move(text), [](char* bytes) {
    const bool is_nothing = (bytes[3] & 14) == 0;
    bytes[3] = is_nothing ? kNothing : static_cast<char>(kExponent | (bytes[3] & 1));
  }));
}

}  // namespace hyps::sim
