#include "services/acme/lego.h"

#include <boost/json/serialize.hpp>
#include <cstdlib>
#include <filesystem>

#include "services/acme/lego_log.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::acme {

void Lego::prepare_environment(const LegoOptions& options) {
  ::setenv("LEGO_DEBUG_ACME_HTTP_CLIENT", "1", 1);  // for announced_wait()
  if (!options.ca_pem.empty())
    ::setenv("LEGO_CA_CERTIFICATES", (options.folder + "/ca.crt").c_str(), 1);
}

void Lego::order(const Hosts& hosts, const std::string& account_key,
                 std::function<void(Outcome)> done) {
  done_ = std::move(done);
  // The first becomes the common name, which can have only 64 bytes.
  hosts_.assign(hosts.begin(), hosts.end());
  std::ranges::stable_sort(hosts_, {}, [](const std::string& host) { return host.size(); });
  deadline_ = clock_.now() + std::chrono::seconds(180 + 15 * std::ssize(hosts));
  poll_after(start(account_key));
}

Status Lego::start(const std::string& account_key) {
  program_ = find_program("lego");
  if (program_.empty())
    return Error(Code::kUnavailable,
                 "the program lego isn't installed on a machine of the control plane");
  // Debian's lego reports its version as "dev".
  auto help = output_of_program({program_, "--help"});
  if (!help) return help.error();
  is_version_4_ = help->find("--log.format") == std::string::npos;
  if (Status s = write_files(account_key); !s) return s;
  return run(Step::kOrder);
}

std::string Lego::account_folder() const {
  std::string server = options_.directory.substr(options_.directory.find("//") + 2);
  server = server.substr(0, server.find_first_of("/?"));
  std::ranges::replace(server, ':', '_');
  return options_.folder + "/accounts/" + server + "/" + options_.email;
}

std::string Lego::key_file() const {
  return account_folder() + (is_version_4_ ? "/keys/" : "/") + options_.email + ".key";
}

// With only a key, lego 4 registers again, and the CA returns the account that it has for this key.
// lego 5 would replace the key. With a file that lacks the registration, it looks the account up.
Status Lego::write_files(const std::string& account_key) const {
  Status s = make_directories(options_.folder, 0700);
  if (s) s = make_directories(std::filesystem::path(key_file()).parent_path(), 0700);
  if (s) s = write_in_place(key_file(), pki::with_algorithm_label(account_key), {kSecretMode});
  if (s) s = write_in_place(options_.folder + "/ca.crt", options_.ca_pem);
  if (!s || is_version_4_) return s;
  return write_in_place(account_folder() + "/account.json",
                        boost::json::serialize(boost::json::object{{"email", options_.email}}));
}

Status Lego::run(Step step) {
  step_ = step;
  // lego 5 logs to its standard output, and takes the options after the command.
  std::vector<std::string> argv{"/bin/sh", "-c", R"(exec "$@" >&2)", "sh", program_};
  auto add = [&](std::initializer_list<std::string> words) { argv.insert(argv.end(), words); };
  if (!is_version_4_) {
    add({"--log.format=json", "--log.level=debug"});
    if (step == Step::kOrder) add({"run", "--enable-cn"});
    if (step == Step::kRegister) add({"accounts", "register"});
  }
  add({"--accept-tos", "--server=" + options_.directory, "--email=" + options_.email,
       "--path=" + options_.folder, "--key-type=ec256", "--user-agent=kubus"});
  if (step == Step::kOrder) {
    // Nobody reads the web root: the Ingress agents compute the same answers.
    add({"--http", "--http.webroot=" + options_.folder});
    for (const std::string& host : hosts_) add({"--domains=" + host});
  }
  if (is_version_4_) add({"run"});
  auto process = ChildProcess::start(argv, options_.folder + "/log");
  if (!process) return process.error();
  process_ = *std::move(process);
  return {};
}

// lego 5 registers only keys that it has generated, and not every CA can change an account's key.
void Lego::register_account() {
  std::error_code ignored;  // lego then reports the missing account again
  std::filesystem::remove_all(account_folder(), ignored);
  poll_after(run(Step::kRegister));
}

void Lego::poll_after(const Status& started) {
  timer_ = clock_.after({}, [this, started] {
    started ? poll() : finish({{fault::kCannotOrder, started.error().message}});
  });
}

void Lego::poll() {
  // A longer wait is stored, because it must outlast this process.
  constexpr int64_t kLongestWaitOfLego = 30;
  bool runs = process_->runs();
  std::string log = read_or_empty(options_.folder + "/log");
  if (runs && announced_wait(log) <= kLongestWaitOfLego) {
    if (clock_.now() > deadline_)
      return finish({{fault::kOrderFailed, "the CA hasn't finished the order in time"}});
    timer_ = clock_.after(std::chrono::milliseconds(100), [this] { poll(); });
    return;
  }
  if (!runs && step_ == Step::kOrder && !is_version_4_ && lacks_account(log))
    return register_account();
  if (!runs && step_ == Step::kRegister && process_->exit_code() == 0)
    return finish({.new_account_key = read_or_empty(key_file())});
  std::string files = options_.folder + "/certificates/" + hosts_.front();
  pki::KeyPair issued{read_or_empty(files + ".crt"), read_or_empty(files + ".key")};
  bool valid = pki::covers(issued.certificate_pem, {.dns_names = hosts_}) &&
               pki::public_key_of(issued.key_pem);
  finish(valid ? Outcome{.issued = issued} : read_lego_log(log, clock_.wall_seconds()));
}

void Lego::finish(Outcome outcome) {
  stop();
  std::exchange(done_, nullptr)(std::move(outcome));
}

void Lego::stop() {
  timer_.reset();
  process_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(options_.folder, ignored);
}

}  // namespace kubus::acme
