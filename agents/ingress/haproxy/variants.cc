#include "agents/ingress/haproxy/variants.h"

#include "agents/ingress/haproxy/ports.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::ingress {
namespace {

constexpr std::string_view kBindLine = "  bind ";

}  // namespace

std::string for_trial(const std::string& text, const std::string& script) {
  std::string out;
  int sockets = 0;
  for (std::string_view rest = text; !rest.empty();) {
    std::string_view line = take_until(&rest, '\n');
    if (line.starts_with(kBindLine)) {
      line.remove_prefix(kBindLine.size());
      take_until(&line, ' ');
      out += std::string(kBindLine) + "unix@" + std::to_string(++sockets) + ".sock ";
    }
    out.append(line).append("\n");
  }
  return out + "global\n  nbthread 1\n  lua-load " + script + "\n";
}

std::string without_busy_ports(const std::string& text) {
  constexpr std::string_view kDescription = "  description ";
  std::string out;
  bool is_further_port = false;
  for (std::string_view rest = text; !rest.empty();) {
    std::string_view line = take_until(&rest, '\n');
    out.append(line).append("\n");
    if (!line.starts_with(' ')) is_further_port = line.starts_with("frontend port");
    if (!is_further_port || !line.starts_with(kBindLine)) continue;
    is_further_port = false;  // a second address is one that the machine may not hold
    line.remove_prefix(kBindLine.size());
    std::string address(take_until(&line, ':'));
    if (!busy_ports(address, {leading_integer<uint16_t>(line)}).empty()) out += "  disabled\n";
  }
  size_t description = out.find(kDescription);
  if (out != text && description != out.npos)
    out.insert(description + kDescription.size(), "part-");
  return out;
}

}  // namespace kubus::ingress
