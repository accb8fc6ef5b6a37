#include "agents/kubelet/cri/overdue_exec.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <map>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

struct ProcessFacts {
  int parent = 0;
  uint64_t started = 0;
};
using ProcessTable = std::map<int, ProcessFacts>;

std::string process_file(int pid, const char* name) {
  return read_or_empty(fmt::format("/proc/{}/{}", pid, name));
}

ProcessTable read_processes() {
  constexpr size_t kParent = 2, kStarted = 20;  // counted from the name's end
  ProcessTable out;
  std::error_code code;
  for (std::filesystem::directory_iterator at("/proc", code), end; !code && at != end;
       at.increment(code)) {
    auto pid = parse_integer<int>(at->path().filename().string());
    std::string text = pid ? process_file(*pid, "stat") : "";
    text.erase(0, text.rfind(')'));
    std::vector<std::string_view> fields = split_text(text, ' ');
    if (!pid || fields.size() <= kStarted) continue;
    out[*pid] = {leading_integer<int>(fields[kParent]),
                 leading_integer<uint64_t>(fields[kStarted])};
  }
  return out;
}

// The runtime doesn't tell the process. It has its parent outside the container,
// and has the command's arguments. Its program is another one if a script's interpreter has taken
// over.
bool is_command(int pid, const ProcessFacts& facts, const OverdueExec& exec) {
  if (facts.started < exec.requested) return false;
  auto is_inside = [&](int process) {
    return process_file(process, "cgroup").find(exec.container) != std::string::npos;
  };
  if (!is_inside(pid) || is_inside(facts.parent)) return false;
  std::vector<std::string> words = split(process_file(pid, "cmdline"), '\0');
  if (words.size() < 2) return words == exec.command;
  std::string arguments = fmt::format("{}", fmt::join(words.begin() + 1, words.end(), " "));
  return fmt::format(" {}", fmt::join(exec.command, " ")).ends_with(" " + arguments);
}

// Kills the descendants that have no children. Returns false if there are none.
bool kill_leaves(int root, const ProcessTable& all) {
  std::multimap<int, int> children;
  for (const auto& [pid, facts] : all) children.emplace(facts.parent, pid);
  for (std::vector<int> open{root}; !open.empty();) {
    int pid = open.back();
    open.pop_back();
    auto [first, last] = children.equal_range(pid);
    if (first == last && pid != root) ::kill(pid, SIGKILL);
    for (auto at = first; at != last; ++at) open.push_back(at->second);
    children.erase(pid);  // the table is no snapshot, so it could have a circle
  }
  return std::ranges::any_of(all, [&](const auto& entry) { return entry.second.parent == root; });
}

}  // namespace

uint64_t process_clock() {
  double seconds = std::strtod(read_or_empty("/proc/uptime").c_str(), nullptr);
  return static_cast<uint64_t>(seconds * static_cast<double>(::sysconf(_SC_CLK_TCK)));
}

void kill_descendants(const OverdueExec& exec) {
  constexpr int kRounds = 10, kPauseMilliseconds = 50;
  ProcessTable all = read_processes();
  // Of several probes with the same command, this one started first.
  int root = 0;
  uint64_t started = exec.due;
  for (const auto& [pid, facts] : all) {
    if (facts.started >= started || !is_command(pid, facts, exec)) continue;
    root = pid;
    started = facts.started;
  }
  if (root == 0) return;
  for (int round = 0; round < kRounds && kill_leaves(root, all); ++round) {
    ::poll(nullptr, 0, kPauseMilliseconds);
    all = read_processes();
    if (!all.contains(root) || all[root].started != started) return;
  }
}

}  // namespace kubus::kubelet
