#include "cli/output/style.h"

#include <fmt/format.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "schemas/lib/base/utf8.h"
#include "services/common/host/os/environment.h"

namespace kubus::cli {
namespace {

// Takes the first byte of a character. Those from U+3000 on count as wide, which is true of East
// Asian scripts and emoji; if it isn't, a line ends a little early.
size_t columns_at(char byte) {
  constexpr unsigned char kFirstWide = 0xE3;
  if (is_continuation(byte)) return 0;
  return static_cast<unsigned char>(byte) >= kFirstWide ? 2 : 1;
}

}  // namespace

TextStyle TextStyle::of_standard_output() {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0) return {};
  return {size.ws_col,
          environment_value("NO_COLOR").empty() && environment_value("TERM") != "dumb"};
}

std::string TextStyle::paint(Color with, std::string_view text) const {
  if (!color || with == Color::kNone || text.empty()) return std::string(text);
  return fmt::format("\x1b[{}m{}\x1b[0m", static_cast<int>(with), text);
}

size_t columns_of(std::string_view text) {
  size_t out = 0;
  for (char byte : text) out += columns_at(byte);
  return out;
}

std::string shortened(std::string_view text, size_t width) {
  if (width == 0 || columns_of(text) <= width) return std::string(text);
  size_t end = 0;
  for (size_t used = 1; (used += columns_at(text[end])) <= width;) ++end;
  return fmt::format("{}…", text.substr(0, end));
}

}  // namespace kubus::cli
