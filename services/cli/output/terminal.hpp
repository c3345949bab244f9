// Keeps the user's text, such as a file's name, from controlling the terminal.
#pragma once

#include <cstdio>
#include <string_view>

namespace hyps::cli {

// Returns a stream that writes to the descriptor what `printable` makes of its text. Line breaks
// and tabs pass, and so does JSON: it stays valid, and has the same values.
std::FILE* open_escaping_stream(int descriptor);

// Replaces stdout and stderr with such streams, so that no message can forget to escape.
void escape_standard_streams();

// Bypasses the escaping of stdout or stderr, for the program's own control codes.
void print_unescaped(std::FILE* stream, std::string_view text);

}  // namespace hyps::cli
