#include "cli/ui/browser.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdlib>

#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/environment.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::cli {
namespace {

std::string for_attribute(std::string_view text) {
  std::string out;
  for (char c : text) {
    bool special = std::string_view("&<>\"'").find(c) != std::string_view::npos;
    out += special ? fmt::format("&#{};", static_cast<int>(c)) : std::string(1, c);
  }
  return out;
}

}  // namespace

Browser::~Browser() {
  if (!file_.empty()) ::unlink(file_.c_str());
}

std::string Browser::program() {
  for (const std::string& name : split(environment_value("BROWSER"), ':')) {
    if (name.empty()) continue;
    std::string path = name.find('/') == std::string::npos ? find_program(name) : name;
    if (exists(path)) return path;
  }
  bool desktop =
      !environment_value("DISPLAY").empty() || !environment_value("WAYLAND_DISPLAY").empty();
  return desktop && environment_value("SSH_CONNECTION").empty() ? find_program("xdg-open") : "";
}

Status Browser::open(const std::string& program, const std::string& link) {
  constexpr std::string_view kSuffix = ".html";
  std::string folder = environment_value("TMPDIR");
  std::string path = fmt::format("{}/kubus-ui-XXXXXX{}", folder.empty() ? "/tmp" : folder, kSuffix);
  int file = ::mkstemps(path.data(), static_cast<int>(kSuffix.size()));
  if (file < 0) return errno_error(path);
  file_ = path;
  bool written = write_all(file, fmt::format(R"(<!doctype html><title>Kubus</title>
<meta http-equiv="refresh" content="0;url={0}"><a href="{0}">Continue</a>
)",
                                             for_attribute(link)));
  Status status = written ? Status() : errno_error(path);
  ::close(file);
  if (!status) return status;
  // In a session of its own, so that Ctrl-C doesn't end the browser.
  auto started = output_of_program(
      {"sh", "-c", R"(setsid -f "$@" </dev/null >/dev/null 2>&1)", "sh", program, path});
  return started ? Status() : started.error();
}

std::string ssh_tunnel_command(int port) {
  // The client's address and port, then the server's.
  std::vector<std::string> ends = split(environment_value("SSH_CONNECTION"), ' ');
  if (ends.size() != 4) return "";
  std::string user = environment_value("USER");
  // If another user holds the port there, ssh must fail: the link would give that user its code.
  return printable(
      fmt::format("ssh -N -o ExitOnForwardFailure=yes -L 127.0.0.1:{0}:127.0.0.1:{0} {1}{2}{3}",
                  port, ends[3] == "22" ? "" : fmt::format("-p {} ", ends[3]),
                  user.empty() ? "" : fmt::format("{}@", user), ends[2]));
}

}  // namespace kubus::cli
