#include "cli/streams/recorded_log.h"

#include <algorithm>
#include <cstdio>

#include "services/history/inquiry/last_output.h"

namespace kubus::cli {
namespace {

std::string_view last_lines_of(std::string_view text, int64_t lines) {
  size_t start = text.size();
  for (; lines > 0 && start > 0; --lines) start = start < 2 ? 0 : text.rfind('\n', start - 2) + 1;
  return text.substr(start);
}

}  // namespace

Status print_recorded_log(Session& session, const PodName& pod, const wire::ConnectT& options,
                          const Error& not_found) {
  auto runs = inquiry::last_outputs_of_pod(session, pod.ns, pod.name);
  if (!runs) return not_found;
  auto run = std::ranges::find_if(*runs, [&](const inquiry::LastOutput& r) {
    return options.container.empty() || r.container == options.container;
  });
  if (run == runs->end()) return not_found;
  if (options.timestamps || options.since != 0) {
    return Error(
        Code::kBadRequest,
        "the Pod is gone, and its last lines have no times: omit --timestamps and --since");
  }
  std::string_view text = run->text;
  if (options.tail_lines) text = last_lines_of(text, *options.tail_lines);
  if (options.limit_bytes) text = text.substr(0, static_cast<size_t>(*options.limit_bytes));
  std::fwrite(text.data(), 1, text.size(), stdout);
  return {};
}

}  // namespace kubus::cli
