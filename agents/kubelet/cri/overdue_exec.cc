#include "agents/kubelet/cri/overdue_exec.h"

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

uint64_t ticks_in(double seconds) {
  return static_cast<uint64_t>(seconds * static_cast<double>(::sysconf(_SC_CLK_TCK)));
}

std::string process_file(int pid, const char* name) {
  return read_or_empty(fmt::format("/proc/{}/{}", pid, name));
}

// Returns the names in a directory of /proc that are numbers: processes or descriptors.
std::vector<int> numbers_in(const std::string& directory) {
  std::vector<int> out;
  std::error_code code;
  for (std::filesystem::directory_iterator at(directory, code), end; !code && at != end;
       at.increment(code)) {
    if (auto number = parse_integer<int>(at->path().filename().string())) out.push_back(*number);
  }
  return out;
}

std::set<std::string> pipes_of(int pid, const std::vector<int>& descriptors) {
  std::set<std::string> out;
  for (int descriptor : descriptors) {
    std::error_code gone;
    std::string target =
        std::filesystem::read_symlink(fmt::format("/proc/{}/fd/{}", pid, descriptor), gone);
    if (target.starts_with("pipe:")) out.insert(target);
  }
  return out;
}

std::optional<ContainerProcess> read_process(int pid) {
  constexpr size_t kState = 1, kParent = 2, kSession = 4, kStarted = 20;  // from the name's end
  std::string text = process_file(pid, "stat");
  text.erase(0, text.rfind(')'));
  std::vector<std::string_view> fields = split_text(text, ' ');
  if (fields.size() <= kStarted || fields[kState] == "Z") return std::nullopt;
  return ContainerProcess{.parent = leading_integer<int>(fields[kParent]),
                          .session = leading_integer<int>(fields[kSession]),
                          .started = leading_integer<uint64_t>(fields[kStarted]),
                          .outputs = pipes_of(pid, {STDOUT_FILENO, STDERR_FILENO})};
}

// Unlike an earlier scan, this knows of a child that has just started, and of one that has ended
// but isn't collected yet. On a busy machine a parent can wait long for its turn.
bool has_children_now(int pid) {
  return !read_or_empty(fmt::format("/proc/{0}/task/{0}/children", pid)).empty();
}

ContainerProcesses read_processes(const std::string& container) {
  ContainerProcesses out;
  for (int pid : numbers_in("/proc")) {
    if (process_file(pid, "cgroup").find(container) == std::string::npos) continue;
    if (auto process = read_process(pid)) out.by_pid[pid] = *std::move(process);
  }
  if (out.by_pid.empty()) return out;
  auto start = [&](const auto& entry) {
    return std::pair(out.by_pid.contains(entry.second.parent), entry.second.started);
  };
  out.first = std::ranges::min_element(out.by_pid, {}, start)->first;
  const int shim = out.by_pid[out.first].parent;
  const std::set<std::string> to_runtime =
      pipes_of(shim, numbers_in(fmt::format("/proc/{}/fd", shim)));
  for (auto& [pid, process] : out.by_pid) {
    std::erase_if(process.outputs, [&](const auto& pipe) { return !to_runtime.contains(pipe); });
    if (process.parent == shim) process.words = split(process_file(pid, "cmdline"), '\0');
  }
  return out;
}

}  // namespace

uint64_t process_clock() {
  return ticks_in(std::strtod(read_or_empty("/proc/uptime").c_str(), nullptr));
}

uint64_t RunningCommands::begin(const std::string& container) {
  containers_[++last_number_] = container;
  return last_number_;
}

void RunningCommands::note_stream(const std::string& container) {
  const uint64_t now = process_clock(), day = ticks_in(24 * 3600);
  std::erase_if(last_stream_, [&](const auto& entry) { return entry.second + day < now; });
  last_stream_[container] = now;
}

bool RunningCommands::is_alone(const OverdueExec& exec) const {
  constexpr int kSlowStartSeconds = 10;
  auto stream = last_stream_.find(exec.container);
  if (stream != last_stream_.end() &&
      stream->second + ticks_in(kSlowStartSeconds) >= exec.requested)
    return false;
  return std::ranges::none_of(containers_,
                              [&](const auto& other) { return other.second == exec.container; });
}

void kill_overdue(const OverdueExec& exec) {
  constexpr int kRounds = 16, kGentleRounds = 14, kPauseMilliseconds = 50;
  ContainerProcesses all = read_processes(exec.container);
  const std::optional<ExecTrace> trace = trace_exec(all, exec);
  for (int round = 0; trace && round < kRounds; ++round) {
    const std::vector<int> left = processes_of(all, exec, *trace);
    if (left.empty()) return;
    const bool spares_parents = exec.is_probe && round < kGentleRounds;
    for (int pid : left) {
      auto is_child = [&](int other) { return all.by_pid[other].parent == pid; };
      if (spares_parents && (std::ranges::any_of(left, is_child) || has_children_now(pid)))
        continue;
      ::kill(pid, SIGKILL);
    }
    ::poll(nullptr, 0, kPauseMilliseconds);
    all = read_processes(exec.container);
  }
}

}  // namespace kubus::kubelet
