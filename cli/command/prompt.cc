#include "cli/command/prompt.h"

#include <poll.h>
#include <unistd.h>

#include <cstdio>
#include <iostream>

#include "schemas/lib/base/strings.h"

namespace kubus::cli {

Status ask_to_proceed(Session& session, const OptionValues& options, std::string_view question) {
  constexpr std::chrono::milliseconds kInterval{200};
  if (options.flag("yes")) return {};
  (void)std::fflush(stdout);
  if (::isatty(STDIN_FILENO) != 1)
    return Error(Code::kConflict, "nothing was changed; without a terminal, confirm with --yes");
  std::cerr << question << " [y/N] ";
  // The loop must run, or the connection ends while the person thinks.
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  while (::poll(&input, 1, 0) <= 0) {
    if (!session.run_for(kInterval)) return Error(Code::kTimeout, "nothing was changed");
  }
  std::string answer;
  std::getline(std::cin, answer);
  answer = to_lower(trimmed(answer));
  if (answer == "y" || answer == "yes") return {};
  return Error(Code::kConflict, "not confirmed; nothing was changed");
}

}  // namespace kubus::cli
