#include "agents/ingress/haproxy/control.h"

#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "agents/ingress/haproxy/socket.h"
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
constexpr int kStopMs = 5000;
constexpr int kPollMs = 10, kMaxPolls = 1000;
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

Status run_haproxy(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), haproxy_program());
  auto ended = run_program(arguments);
  if (!ended) return ended.error();
  if (ended->succeeded()) return {};
  return Error(Code::kInternal, "haproxy: " + alerts_of(ended->output));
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

bool runs(int process) {
  std::string text = read_or_empty("/proc/" + std::to_string(process) + "/stat");
  size_t name_end = text.rfind(") ");
  return name_end != text.npos && text[name_end + 2] != 'Z';
}

// Returns a process's arguments. It has none for a moment while it executes another program, as
// haproxy does after its start.
std::vector<std::string> command_of(int process) {
  std::vector<std::string> words;
  for (int i = 0; i < kMaxPolls && words.empty() && runs(process); ++i) {
    if (i > 0) ::poll(nullptr, 0, 1);
    std::ifstream file("/proc/" + std::to_string(process) + "/cmdline");
    for (std::string word; std::getline(file, word, '\0');) words.push_back(word);
  }
  return words;
}

}  // namespace

int Control::pid() const {
  int process = 0;
  std::ifstream(path(kPidFile)) >> process;
  if (serves(process)) return process;
  // The agent may have ended before it wrote the file.
  return find_listener();
}

// Returns the process that keeps the master's socket open; 0: none. While haproxy starts, that is
// one that has ended: its child opens the socket again.
int Control::find_listener() const {
  for (int i = 0; i < kMaxPolls; ++i) {
    int listener = listener_of(directory_, kMasterSocket);
    if (listener == 0 || serves(listener)) return listener;
    ::poll(nullptr, 0, kPollMs);
  }
  return 0;
}

// Whether the process is the haproxy of this directory.
bool Control::serves(int process) const {
  std::vector<std::string> words = command_of(process);
  return std::find(words.begin(), words.end(), directory_) != words.end();
}

Result<Running> Control::resume() {
  if (pid() != 0) return inspect();
  // What keeps these files from being served is reported when the next ones are.
  if (!fs::exists(path(kMainFile)) || !start()) return Running();
  return inspect();
}

Result<Running> Control::inspect() const {
  auto answers = ask(directory_, kAdminSocket, "show info;show servers state");
  if (!answers) return answers.error();
  return parse_running(*answers);
}

Status Control::apply(const Plan& plan) {
  if (Status s = prepare(); !s) return s;
  for (const auto& [name, text] : plan.files.texts) {
    if (Status s = write(name == kMainFile ? kNextFile : name, text); !s) return s;
  }
  bool runs = pid() != 0;
  if (runs && plan.reload) {
    if (Status s = run_haproxy({"-c", "-C", directory_, "-f", kNextFile}); !s) return s;
  }
  std::error_code code;
  fs::rename(path(kNextFile), path(kMainFile), code);
  if (code) return Error(Code::kInternal, path(kMainFile) + ": " + code.message());
  Status done = !runs ? start() : plan.reload ? reload(plan.files.id) : send(plan);
  if (done) remove_files_except(plan.files);
  return done;
}

Status Control::prepare() const {
  std::error_code code;
  fs::create_directories(path(kEmptyDirectory), code);
  if (code) return Error(Code::kInternal, directory_ + ": " + code.message());
  ::chmod(directory_.c_str(), 0700);
  ::chmod(path(kEmptyDirectory).c_str(), 0755);  // haproxy's user connects to a socket there
  if (fs::exists(path(kDefaultCertificate))) return {};
  auto certificate = make_default_certificate(now_);
  return certificate ? write(kDefaultCertificate, *certificate) : Status(certificate.error());
}

Status Control::write(const std::string& name, const std::string& text) const {
  return write_in_place(path(name), text, {.mode = kSecretMode});
}

Status Control::start() const {
  Status started =
      run_haproxy({"-W", "-D", "-C", directory_, "-S",
                   std::string("unix@") + kMasterSocket + ",mode,600", "-f", kMainFile});
  if (!started) return started;
  int process = find_listener();
  for (int i = 0; i < kMaxPolls && process == 0; ++i) {
    ::poll(nullptr, 0, kPollMs);
    process = find_listener();
  }
  if (process == 0) return Error(Code::kTimeout, "haproxy doesn't answer after its start");
  return write(kPidFile, std::to_string(process));
}

Status Control::reload(const std::string& id) const {
  int process = pid();
  if (process == 0) return Error(Code::kUnavailable, "haproxy has ended");
  ::kill(process, SIGUSR2);
  auto answer = ask_current(id, "");
  return answer ? Status() : answer.error();
}

Status Control::send(const Plan& plan) const {
  std::string line;
  for (size_t i = 0; i < plan.commands.size(); ++i) {
    line += ";" + plan.commands[i];
    if (line.size() < kMaxLine && i + 1 < plan.commands.size()) continue;
    auto answer = ask_current(plan.files.id, line);
    if (!answer) return answer.error();
    line.clear();
  }
  auto running = inspect();
  if (!running) return running.error();
  if (*running == Running{plan.files.id, plan.slots}) return {};
  return Error(Code::kInternal, "haproxy didn't take all changes of endpoints");
}

// The process before a reload may still answer for a moment. Changing its servers has no effect.
Result<std::string> Control::ask_current(const std::string& id, const std::string& commands) const {
  for (int i = 0; i < kMaxPolls; ++i) {
    auto answer = ask(directory_, kAdminSocket, "show info" + commands);
    if (answer && parse_running(*answer).id == id) return answer;
    ::poll(nullptr, 0, kPollMs);
  }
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
  int process = pid();
  int ended = process == 0 ? -1 : static_cast<int>(::syscall(SYS_pidfd_open, process, 0));
  if (ended >= 0) {
    ::kill(process, SIGTERM);
    pollfd wait{ended, POLLIN, 0};
    if (::poll(&wait, 1, kStopMs) == 0) ::kill(process, SIGKILL);
    ::close(ended);
  }
  remove_files_except({});
  return {};
}

}  // namespace kubus::ingress
