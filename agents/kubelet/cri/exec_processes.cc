#include "agents/kubelet/cri/exec_processes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace kubus::kubelet {
namespace {

bool is_older(const ContainerProcesses& all, const OverdueExec& exec, int pid) {
  return pid == all.first || all.by_pid.at(pid).started < exec.requested;
}

bool has_trace(const ContainerProcess& process, const ExecTrace& trace) {
  if (trace.session != 0 && process.session == trace.session) return true;
  return std::ranges::find_first_of(process.outputs, trace.outputs) != process.outputs.end();
}

// A command can redirect its output to the container's, which then identifies nothing.
ExecTrace trace_from(const ContainerProcesses& all, const OverdueExec& exec, int pid) {
  const ContainerProcess& process = all.by_pid.at(pid);
  const int shim = all.by_pid.at(all.first).parent;
  ExecTrace out{.outputs = process.outputs};
  if (process.parent == shim) out.root = pid;
  // An old crun leaves all commands in the shim's session.
  if (process.session == out.root) out.session = process.session;
  for (const auto& [other_pid, other] : all.by_pid) {
    if (!is_older(all, exec, other_pid)) continue;
    for (const std::string& pipe : other.outputs) out.outputs.erase(pipe);
  }
  return out;
}

// The program is another one if a script's interpreter has taken over.
bool has_arguments(const std::vector<std::string>& words, const std::vector<std::string>& command) {
  if (words.size() < 2) return words == command;
  std::string arguments = fmt::format(" {}", fmt::join(words.begin() + 1, words.end(), " "));
  return fmt::format(" {}", fmt::join(command, " ")).ends_with(arguments);
}

}  // namespace

// A command is known by its arguments. If it has replaced its program, or has ended and left its
// output open, it is known only as the one command that has started in its time and is unfinished.
std::optional<ExecTrace> trace_exec(const ContainerProcesses& all, const OverdueExec& exec) {
  if (!all.by_pid.contains(all.first)) return std::nullopt;
  const ContainerProcess& first = all.by_pid.at(all.first);
  std::multimap<uint64_t, int> roots, others;  // by their start
  for (const auto& [pid, process] : all.by_pid) {
    if (is_older(all, exec, pid) || process.started >= exec.due) continue;
    (process.parent == first.parent ? roots : others).emplace(process.started, pid);
  }
  std::vector<ExecTrace> unfinished;
  for (const auto& [started, pid] : roots) {
    unfinished.push_back(trace_from(all, exec, pid));
    // Of several probes with the same command, this one started first.
    if (has_arguments(all.by_pid.at(pid).words, exec.command)) return unfinished.back();
  }
  for (const auto& [started, pid] : others) {
    const ContainerProcess& process = all.by_pid.at(pid);
    auto is_its_own = [&](const ExecTrace& known) { return has_trace(process, known); };
    if (process.session == first.session || std::ranges::any_of(unfinished, is_its_own)) continue;
    if (ExecTrace trace = trace_from(all, exec, pid); !trace.outputs.empty())
      unfinished.push_back(std::move(trace));
  }
  if (!exec.is_alone || unfinished.size() != 1) return std::nullopt;
  return unfinished.front();
}

std::vector<int> processes_of(const ContainerProcesses& all, const OverdueExec& exec,
                              const ExecTrace& trace) {
  std::set<int> marked;
  for (const auto& [pid, process] : all.by_pid) {
    if (!is_older(all, exec, pid) && (pid == trace.root || has_trace(process, trace)))
      marked.insert(pid);
  }
  std::vector<int> out;
  std::ranges::copy_if(marked, std::back_inserter(out),
                       [&](int pid) { return !marked.contains(all.by_pid.at(pid).parent); });
  for (size_t i = 0; i < out.size(); ++i) {
    for (const auto& [pid, process] : all.by_pid) {
      if (process.parent == out[i] && std::ranges::count(out, pid) == 0) out.push_back(pid);
    }
  }
  return out;
}

}  // namespace kubus::kubelet
