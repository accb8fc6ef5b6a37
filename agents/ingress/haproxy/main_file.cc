#include "agents/ingress/haproxy/main_file.h"

#include <optional>

#include "agents/ingress/config/frontends.h"
#include "agents/ingress/haproxy/ports.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"

namespace kubus::ingress {
namespace {

constexpr std::string_view kOmitted = "  # unavailable:";

struct BindLine {
  std::string address;
  uint16_t port = 0;
  std::string options;
  bool is_shared() const { return options.starts_with("transparent"); }
  bool is_optional() const { return options.starts_with(kOptionalBind); }
};

std::optional<BindLine> parse_bind(std::string_view line) {
  constexpr std::string_view kBind = "  bind ";
  if (!line.starts_with(kBind)) return std::nullopt;
  line.remove_prefix(kBind.size());
  std::string_view place = take_until(&line, ' ');
  if (place.starts_with("unix@")) return BindLine{"", 0, std::string(line)};
  const size_t colon = place.rfind(':');
  const std::string address(trimmed(place.substr(0, colon), "[]"));
  return BindLine{address, leading_integer<uint16_t>(place.substr(colon + 1)), std::string(line)};
}

}  // namespace

Listening read_listening(const std::string& directory) {
  Listening out;
  for (const std::string& line : read_lines(directory + "/" + kMainFile)) {
    auto bind = parse_bind(line);
    if (!bind || bind->port == 0) continue;
    if (bind->is_optional()) {
      out.others.emplace(bind->address, bind->port);
      continue;
    }
    (bind->is_shared() ? out.shared_address : out.address) = bind->address;
    out.ports.insert(bind->port);
  }
  return out;
}

std::string on_unix_sockets(const std::string& text) {
  std::string out;
  int sockets = 0;
  for (std::string_view line : split_text(text, '\n')) {
    if (auto bind = parse_bind(line)) {
      out += "  bind unix@" + std::to_string(++sockets) + ".sock " + bind->options + "\n";
    } else {
      out.append(line).append("\n");
    }
  }
  return out;
}

std::string without_busy_binds(const std::string& text) {
  std::string out;
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = take_until(&rest, '\n');
    auto bind = parse_bind(line);
    if (bind && bind->is_optional() && !busy_ports(bind->address, {bind->port}).empty())
      out += kOmitted;
    out.append(line).append("\n");
  }
  return out;
}

std::string omitted_binds(const std::string& text) {
  std::string out;
  for (std::string_view line : split_text(text, '\n')) {
    if (line.starts_with(kOmitted)) out += line;
  }
  return out;
}

std::string without_busy_ports(const std::string& text) {
  constexpr std::string_view kDescription = "  description ";
  std::string out;
  bool is_further_port = false;
  const std::string usable = without_busy_binds(text);
  for (std::string_view rest = usable; !rest.empty();) {
    std::string_view line = take_until(&rest, '\n');
    out.append(line).append("\n");
    if (!line.starts_with(' ')) is_further_port = line.starts_with("frontend port");
    auto bind = parse_bind(line);
    if (!is_further_port || !bind || bind->port == 0 || bind->is_shared()) continue;
    if (!busy_ports(bind->address, {bind->port}).empty()) out += "  disabled\n";
  }
  size_t description = out.find(kDescription);
  if (out != text && description != out.npos)
    out.insert(description + kDescription.size(), "part-");
  return out;
}

}  // namespace kubus::ingress
