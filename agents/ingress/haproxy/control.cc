#include "agents/ingress/haproxy/control.h"

#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "agents/ingress/config/health.h"
#include "agents/ingress/haproxy/main_file.h"
#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/haproxy/waiting.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/installation.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/pki/pki.h"

namespace kubus::ingress {
namespace {

namespace fs = std::filesystem;

constexpr const char* kMasterSocket = "master.sock";
constexpr const char* kPidFile = "haproxy.pid";
constexpr const char* kNextFile = "haproxy.cfg~";
// Exists until haproxy has taken the main file.
constexpr const char* kPreviousFile = "haproxy.cfg.previous";
constexpr const char* kTrialDirectory = "trial";
// Its task runs once haproxy has started completely.
constexpr const char* kQuitFile = "quit.lua";
constexpr const char* kQuitScript = "core.register_task(function() os.exit(0) end)\n";
constexpr std::chrono::seconds kStopWait{5};
constexpr int kMaxPolls = 1000;
constexpr std::chrono::seconds kHaproxyWait{10};
// haproxy takes lines of up to 16 KiB.
constexpr size_t kMaxLine = 8 << 10;

// Its output without warnings and notices. Lines without a level belong to the one before.
std::string alerts_of(const std::string& output) {
  std::istringstream lines(output);
  std::string out;
  bool is_alert = false;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with('[')) is_alert = line.starts_with("[ALERT]");
    size_t text = line.starts_with('[') ? line.find(" : ") : 0;
    if (is_alert && text != line.npos)
      out += (out.empty() ? "" : "; ") + line.substr(text == 0 ? 0 : text + 3);
  }
  return out.empty() ? output : out;
}

// Without a bundle it is Debian's, also where PATH leads to another version.
std::string haproxy_program() {
  return own_bundle().empty() ? "/usr/sbin/haproxy" : own_bundle() + "/helpers/haproxy";
}

// Runs a command that starts haproxy to its end. kInvalid: haproxy has failed.
Status run_haproxy(const std::vector<std::string>& command) {
  auto ended = run_program(command);
  if (!ended) return ended.error();
  if (ended->succeeded()) return {};
  if (WIFSIGNALED(ended->status))
    return Error(Code::kInvalid, "haproxy has crashed, or has computed for over 30 seconds");
  return Error(Code::kInvalid, "haproxy: " + alerts_of(ended->output));
}

// A configuration that takes too long counts as refused. The limit is one of processor time, so the
// load of the machine doesn't matter.
Status judge(const std::string& mode, const std::string& directory, const std::string& file) {
  return run_haproxy({"/bin/sh", "-c", R"(ulimit -c 0; ulimit -t 30; exec "$@")", "sh",
                      haproxy_program(), mode, "-C", directory, "-f", file});
}

// Returns the line with the worker's process from the answer to "show info".
std::string worker_in(const std::string& info) {
  size_t start = std::min(info.find("\nPid: "), info.size());
  return info.substr(start, info.find('\n', start + 1) - start);
}

Result<std::string> make_default_certificate(int64_t now) {
  auto issuer = pki::make_authority("kubus-ingress", now);
  if (!issuer) return issuer.error();
  auto made = pki::issue(*issuer, {.common_name = "Kubus default certificate",
                                   .dns_names = {"ingress.invalid"},
                                   .server = true,
                                   .now_unix_seconds = now});
  if (!made) return made.error();
  return made->certificate_pem + made->key_pem;
}

// Returns a process's arguments. It has none for a moment while it executes another program, as
// haproxy does after its start.
std::vector<std::string> command_of(int process) {
  std::vector<std::string> words;
  for (int i = 0; i < kMaxPolls && words.empty() && is_alive(process); ++i) {
    if (i > 0) ::poll(nullptr, 0, 1);
    std::ifstream file("/proc/" + std::to_string(process) + "/cmdline");
    for (std::string word; std::getline(file, word, '\0');) words.push_back(word);
  }
  return words;
}

// Returns the processes that have the arguments with which start() runs haproxy in the directory.
std::set<int> daemons_of(const std::string& directory) {
  const std::vector<std::string> arguments{"-D", "-C", directory};
  std::set<int> daemons;
  std::error_code code, ignored;
  for (fs::directory_iterator at("/proc", code), end; !code && at != end; at.increment(code)) {
    if (!fs::exists(at->path() / "exe", ignored)) continue;  // a thread of the kernel
    const int process = leading_integer<int>(at->path().filename().string());
    const auto words = command_of(process);
    if (!std::ranges::search(words, arguments).empty()) daemons.insert(process);
  }
  return daemons;
}

// Returns the master and its workers. A haproxy in a container may have the same arguments, but
// not the same session.
std::set<int> with_workers(int master, const std::string& directory) {
  const pid_t session = ::getsid(master);
  std::set<int> processes = daemons_of(directory);
  std::erase_if(processes, [&](int process) { return ::getsid(process) != session; });
  processes.insert(master);
  return processes;
}

// Blocks until the processes have ended and their sockets are closed. /proc can't show that: a
// process loses its arguments before it closes its files.
void end_processes(const std::set<int>& processes) {
  std::vector<pollfd> handles;
  for (int process : processes) {
    const int handle = static_cast<int>(::syscall(SYS_pidfd_open, process, 0));
    if (handle >= 0) handles.push_back({handle, POLLIN, 0});
  }
  auto all_ended = [&] { return ::poll(handles.data(), handles.size(), 0) == std::ssize(handles); };
  for (int signal : {SIGTERM, SIGKILL}) {
    for (const pollfd& handle : handles)
      ::syscall(SYS_pidfd_send_signal, handle.fd, signal, nullptr, 0);
    if (wait_until(kStopWait, all_ended)) break;
  }
  for (const pollfd& handle : handles) ::close(handle.fd);
}

}  // namespace

bool is_alive(int process) {
  std::string text = read_or_empty("/proc/" + std::to_string(process) + "/stat");
  size_t name_end = text.rfind(") ");
  return name_end != text.npos && text[name_end + 2] != 'Z';
}

int Control::pid() const {
  int process = 0;
  std::ifstream(path(kPidFile)) >> process;
  if (serves(process)) return process;
  // The agent may have ended before it wrote the file. haproxy doesn't listen while it starts or
  // reloads, and a second one would share its ports.
  wait_until(kHaproxyWait, [&] {
    process = find_listener();
    if (process != 0 || !daemons_of(directory_).empty()) return process != 0;
    // A scan misses both processes if haproxy forks after the listing, and the parent then ends.
    return daemons_of(directory_).empty();
  });
  return process;
}

// Returns the process that keeps the master's socket open; 0: none. While haproxy starts, that is
// one that has ended: its child opens the socket again.
int Control::find_listener() const {
  int listener = 0;
  auto is_settled = [&] {
    listener = listener_of(directory_, kMasterSocket);
    return listener == 0 || serves(listener);
  };
  return wait_until(kHaproxyWait, is_settled) ? listener : 0;
}

// Whether the process is the haproxy of this directory.
bool Control::serves(int process) const {
  std::vector<std::string> words = command_of(process);
  return std::find(words.begin(), words.end(), directory_) != words.end();
}

Result<Running> Control::resume() {
  if (pid() != 0) return inspect();
  // What keeps these files from being served is reported when the next ones are.
  if (!fs::exists(path(kMainFile)) || !start_again()) return Running();
  return inspect();
}

// Serves as much as possible without the cluster's objects, which may be unavailable after a boot.
bool Control::start_again() const {
  if (start()) return true;
  const std::string last = read_or_empty(path(kMainFile));
  for (const std::string& text : {last, read_or_empty(path(kPreviousFile))}) {
    const std::string variant = without_busy_ports(text);
    if (variant.empty() || variant == last || !write(kMainFile, variant)) continue;
    const bool started = start().ok();
    // If this fails, the variant stays until the next change.
    (void)write(kMainFile, last);
    if (started) return true;
  }
  return false;
}

Result<Running> Control::inspect() const {
  auto answers = ask(directory_, kAdminSocket, "show info;show servers state");
  if (!answers) return answers.error();
  return parse_running(*answers);
}

// A machine that shuts down stops its Pods. It keeps the files of the time before, so that these
// Pods get requests again after a boot without the control plane.
bool Control::machine_leaves() const {
  auto process = get_variable(directory_, kLeavingVariable);
  return process && *process != 0;
}

// Commands come before the files, so that a slow or full disk doesn't hold up changes of endpoints.
// If haproxy refuses a command, a reload has the same effect.
Status Control::apply(const Plan& plan) {
  const bool runs = pid() != 0;
  const std::string main = without_busy_binds(plan.files.texts.at(kMainFile));
  const bool same_binds = omitted_binds(main) == omitted_binds(read_or_empty(path(kMainFile)));
  const bool sent = runs && !plan.reload && same_binds && send(plan).ok();
  if (sent && machine_leaves()) return {};
  if (Status s = write_next(plan.files, main); !s) return s;
  Status done = sent ? Status() : judge("-c", directory_, kNextFile);
  if (done) done = replace_main();
  if (done && !sent) done = runs ? reload(plan.files.id) : start();
  if (done) remove_files_except(plan.files);
  return done;
}

Status Control::prepare() const {
  std::error_code code;
  fs::create_directories(path(kEmptyDirectory), code);
  if (code) return Error(Code::kInternal, directory_ + ": " + code.message());
  ::chmod(directory_.c_str(), 0700);
  ::chmod(path(kEmptyDirectory).c_str(), 0755);  // haproxy's user connects to a socket there
  if (!read_or_empty(path(kDefaultCertificate)).empty()) return {};
  auto certificate = make_default_certificate(now_);
  return certificate ? write(kDefaultCertificate, *certificate) : Status(certificate.error());
}

Status Control::write(const std::string& name, const std::string& text) const {
  return write_atomically(path(name), text, {.mode = kSecretMode, .sync = !is_trial_});
}

// Writes all files, but leaves the main file that haproxy would start with as it is.
Status Control::write_next(const Files& files, const std::string& main) const {
  if (Status s = prepare(); !s) return s;
  for (const auto& [name, text] : files.texts) {
    if (name == kMainFile || (exists(path(name)) && read_or_empty(path(name)) == text)) continue;
    if (Status s = write(name, text); !s) return s;
  }
  return write(kNextFile, main);
}

Status Control::replace_main() const {
  std::error_code code;
  // After several failures in a row it exists already, and is the one that haproxy took.
  fs::create_hard_link(path(kMainFile), path(kPreviousFile), code);
  fs::rename(path(kNextFile), path(kMainFile), code);
  if (code) return Error(Code::kInternal, path(kMainFile) + ": " + code.message());
  return sync_directory(directory_);
}

Status Control::try_out(const Files& files) const {
  Control trial(path(kTrialDirectory), now_);
  trial.is_trial_ = true;
  Status out = trial.run_trial(files);
  std::error_code code;
  fs::remove_all(trial.directory_, code);
  return out;
}

// Only a start shows the faults that haproxy finds after it has read the files.
Status Control::run_trial(const Files& files) const {
  // haproxy 3 accepts the number of threads only before all other sections.
  const std::string main = "global\n  nbthread 1\n" + on_unix_sockets(files.texts.at(kMainFile)) +
                           "global\n  lua-load " + kQuitFile + "\n";
  if (Status s = write_next(files, without_busy_binds(files.texts.at(kMainFile))); !s) return s;
  if (Status s = write(kQuitFile, kQuitScript); !s) return s;
  if (Status s = write(kMainFile, main); !s) return s;
  if (Status s = judge("-c", directory_, kNextFile); !s) return s;
  return judge("-db", directory_, kMainFile);
}

Status Control::start() const {
  Status started =
      run_haproxy({haproxy_program(), "-W", "-D", "-C", directory_, "-S",
                   std::string("unix@") + kMasterSocket + ",mode,600", "-f", kMainFile});
  if (!started) return started;
  int process = 0;
  if (!wait_until(kHaproxyWait, [&] { return (process = find_listener()) != 0; }))
    return Error(Code::kTimeout, "haproxy doesn't answer after its start");
  return write(kPidFile, std::to_string(process));
}

Status Control::reload(const std::string& id) const {
  int process = pid();
  if (process == 0) return Error(Code::kUnavailable, "haproxy has ended");
  std::map<std::string, int> variables;  // the new worker starts without them
  for (const char* name : {kLeavingVariable, kCheckedVariable, kCutOffVariable}) {
    if (auto value = get_variable(directory_, name); value && *value != 0) variables[name] = *value;
  }
  // The id stays the same if the reload replaces commands.
  auto before = ask(directory_, kAdminSocket, "show info");
  const std::string old_worker = before ? worker_in(*before) : "";
  ::kill(process, SIGUSR2);
  auto has_reloaded = [&] {
    auto info = ask(directory_, kAdminSocket, "show info");
    return info && parse_running(*info).id == id && worker_in(*info) != old_worker;
  };
  if (!wait_until(kHaproxyWait, has_reloaded))
    return Error(Code::kTimeout, "haproxy didn't take the new configuration");
  for (const auto& [name, value] : variables) (void)set_variable(directory_, name, value);
  return {};
}

Status Control::send(const Plan& plan) const {
  std::string line;
  for (size_t i = 0; i < plan.commands.size(); ++i) {
    line += ";" + plan.commands[i];
    if (line.size() < kMaxLine && i + 1 < plan.commands.size()) continue;
    if (Status s = send_to_current(plan.files.id, line); !s) return s;
    line.clear();
  }
  auto running = inspect();
  if (!running) return running.error();
  if (*running == Running{plan.files.id, plan.slots}) return {};
  return Error(Code::kInternal, "haproxy didn't take all changes of endpoints");
}

// The process before a reload may still answer for a moment. Changing its servers has no effect.
Status Control::send_to_current(const std::string& id, const std::string& commands) const {
  auto reaches_current = [&] {
    auto answer = ask(directory_, kAdminSocket, "show info" + commands);
    return answer && parse_running(*answer).id == id;
  };
  if (wait_until(kHaproxyWait, reaches_current)) return {};
  return Error(Code::kTimeout, "haproxy didn't take the new configuration");
}

void Control::remove_files_except(const Files& files) const {
  std::error_code code;
  for (const auto& entry : fs::directory_iterator(directory_, code)) {
    std::string name = entry.path().filename();
    bool stays = name == kDefaultCertificate || name == kPidFile || files.texts.contains(name);
    if (entry.is_regular_file() && !stays) fs::remove(entry.path(), code);
  }
}

Status Control::stop() {
  const bool keeps_files = machine_leaves();
  // Just after a reload, SIGTERM ends the master at once, and its workers still hold the ports.
  if (const int master = pid(); master != 0) end_processes(with_workers(master, directory_));
  if (!keeps_files) remove_files_except({});
  std::error_code code;
  fs::remove_all(path(kTrialDirectory), code);
  return {};
}

}  // namespace kubus::ingress
