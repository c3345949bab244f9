// What the bits of results depend on, beside the graph and its inputs.
#pragma once

#include <string>

namespace hyps::engine {

// For Engine::arithmetic(): the ISA, the library with its version, what our own kernels were
// compiled with and calculate with, the processor, and the revision of our kernels. Rather too much
// than too little: equal results agree whatever it says.
std::string arithmetic_of(const std::string& isa, const std::string& library);

}  // namespace hyps::engine
