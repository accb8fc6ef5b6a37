#include "services/common/host/os/programs.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <sstream>

#include "services/common/host/os/files.h"
#include "services/common/host/os/installation.h"

namespace kubus {

std::string find_program(const std::string& name) {
  std::string beside = own_program_folder() + "/" + name;
  if (::access(beside.c_str(), X_OK) == 0) return beside;
  const char* path = std::getenv("PATH");
  std::istringstream folders(path ? path : "");
  for (std::string folder; std::getline(folders, folder, ':');) {
    std::string candidate = folder + "/" + name;
    if (::access(candidate.c_str(), X_OK) == 0) return candidate;
  }
  for (const char* folder : {"/usr/sbin/", "/usr/bin/", "/sbin/"}) {
    if (::access((folder + name).c_str(), X_OK) == 0) return folder + name;
  }
  return "";
}

Result<Ended> run_program(const std::vector<std::string>& argv, Capture capture,
                          const std::optional<std::string>& input,
                          const std::map<std::string, std::string>& variables) {
  std::vector<std::string> environment;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    if (!variables.contains(std::string(*entry, std::strcspn(*entry, "="))))
      environment.emplace_back(*entry);
  }
  for (const auto& [name, value] : variables) environment.emplace_back(name + "=").append(value);
  // A file instead of a pipe, so that writing it never waits for the program.
  int in = input ? ::memfd_create("input", MFD_CLOEXEC) : -1, pipe[2];
  bool has_input = in >= 0 && write_all(in, *input) && ::lseek(in, 0, SEEK_SET) == 0;
  if ((input && !has_input) || ::pipe2(pipe, O_CLOEXEC) != 0) {
    Error error = errno_error("can't run " + argv[0]);
    if (in >= 0) ::close(in);
    return error;
  }
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  if (has_input) posix_spawn_file_actions_adddup2(&actions, in, STDIN_FILENO);
  if (capture != Capture::kNothing)
    posix_spawn_file_actions_adddup2(&actions, pipe[1], STDOUT_FILENO);
  if (capture == Capture::kBoth) posix_spawn_file_actions_adddup2(&actions, pipe[1], STDERR_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&actions, 3);
  pid_t pid = 0;
  int failed =
      ::posix_spawnp(&pid, argv[0].c_str(), &actions, nullptr, argument_pointers(argv).data(),
                     argument_pointers(environment).data());
  posix_spawn_file_actions_destroy(&actions);
  ::close(pipe[1]);
  if (has_input) ::close(in);
  Ended out;
  std::array<char, 4096> room;
  for (ssize_t n; !failed && (n = ::read(pipe[0], room.data(), room.size())) != 0;) {
    if (n < 0 && errno != EINTR) break;
    if (n > 0) out.output.append(room.data(), static_cast<size_t>(n));
  }
  ::close(pipe[0]);
  if (failed)
    return Error(Code::kUnavailable, "can't run " + argv[0] + ": " + std::strerror(failed));
  while (::waitpid(pid, &out.status, 0) < 0 && errno == EINTR) {
  }
  while (!out.output.empty() && out.output.back() == '\n') out.output.pop_back();
  return out;
}

Result<std::string> output_of_program(const std::vector<std::string>& argv) {
  auto ended = run_program(argv);
  if (!ended) return ended.error();
  if (ended->succeeded()) return ended->output;
  return Error(Code::kInternal, ended->output.empty() ? argv[0] + " failed" : ended->output);
}

Error exec_program(const std::vector<std::string>& argv) {
  std::fflush(stdout);
  ::execv(argv[0].c_str(), argument_pointers(argv).data());
  return errno_error("cannot start " + argv[0]);
}

std::vector<char*> argument_pointers(const std::vector<std::string>& argv) {
  std::vector<char*> out;
  out.reserve(argv.size() + 1);
  for (const std::string& a : argv) out.push_back(const_cast<char*>(a.c_str()));
  out.push_back(nullptr);
  return out;
}

}  // namespace kubus
