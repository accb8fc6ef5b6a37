#include "services/acme/lego.h"

#include <cstdlib>
#include <filesystem>

#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::acme {
namespace {

// Returns the rest of the line after the last `mark`; "" if there is none.
std::string_view after_last(std::string_view text, std::string_view mark) {
  size_t at = text.rfind(mark);
  text.remove_prefix(at == text.npos ? text.size() : at + mark.size());
  return take_until(&text, '\n');
}

// Returns the seconds for which a newer lego is sleeping after an answer 429 or 503. They are those
// of the header Retry-After, if there is one.
int64_t announced_wait(std::string_view log) {
  std::string_view line = trimmed(log);
  line.remove_prefix(line.rfind('\n') + 1);
  line.remove_prefix(std::min(line.size(), line.find_first_not_of("0123456789/: ")));  // the time
  if (!line.starts_with("[DEBUG]")) return 0;
  std::string_view rest = after_last(line, "): retrying in ");
  auto wait = parse_duration(take_until(&rest, ' '));
  return wait ? std::chrono::ceil<std::chrono::seconds>(*wait).count() : 0;
}

}  // namespace

Outcome read_lego_log(std::string_view log, int64_t now) {
  constexpr size_t kMaxMessageBytes = 400, kDateBytes = 10, kTimeBytes = 19;
  constexpr int64_t kUnknownWait = 3 * 3600, kLongestWait = 31 * 86'400;
  int64_t wait = announced_wait(log);
  std::string_view rest = trimmed(log);
  if (wait > 0) rest = rest.substr(0, rest.rfind('\n'));
  std::string_view line = trimmed(rest.substr(rest.rfind('\n') + 1));
  // Only the first match is the CA's: a detail can quote the answer of a user's server.
  auto after = [&](std::string_view mark) {
    size_t at = line.find(mark);
    return at == line.npos ? std::string_view() : line.substr(at + mark.size());
  };
  std::string_view detail = after("urn:ietf:params:acme:error:"),
                   unreached = after("Could not create client: ");
  Outcome out{{fault::kOrderFailed, "lego reports: " + std::string(line)}};
  if (!unreached.empty())
    out.failure = {fault::kCannotOrder, "lego can't reach the CA: " + std::string(unreached)};
  if (!detail.empty()) out.failure = {fault::kOrderFailed, "the CA reports " + std::string(detail)};
  if (wait > 0 && detail.empty()) out.failure.message = "the CA has requested a pause";
  out.failure.message = printable(clipped_to_bytes(out.failure.message, kMaxMessageBytes));
  if (wait <= 0 && !detail.starts_with("rateLimited") && !after("acme: error: ").starts_with("503"))
    return out;
  // lego 4.9 hides the header, but Let's Encrypt repeats its time in the detail.
  std::string time(after_last(detail, "retry after ").substr(0, kTimeBytes));
  if (time.size() == kTimeBytes) time[kDateBytes] = 'T';
  wait = std::max(wait, codec::parse_time(time + "Z").value_or(now) - now);
  out.failure.fault = fault::kRateLimited;
  out.retry_at = now + 1 + (wait > 0 ? std::min(wait, kLongestWait) : kUnknownWait);
  return out;
}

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
  timer_ = clock_.after({}, [this, started = start(account_key)] {
    started ? poll() : finish({{fault::kCannotOrder, started.error().message}});
  });
}

// With only a key, lego registers again, and the CA returns the account that it has for this key.
Status Lego::start(const std::string& account_key) {
  const std::string &folder = options_.folder, program = find_program("lego");
  if (program.empty())
    return Error(Code::kUnavailable,
                 "the program lego isn't installed on a machine of the control plane");
  std::string server = options_.directory.substr(options_.directory.find("//") + 2);
  server = server.substr(0, server.find_first_of("/?"));
  std::ranges::replace(server, ':', '_');
  std::string keys = folder + "/accounts/" + server + "/" + options_.email + "/keys";
  Status s = make_directories(folder, 0700);
  if (s) s = make_directories(keys, 0700);
  if (s)
    s = write_in_place(keys + "/" + options_.email + ".key", pki::with_algorithm_label(account_key),
                       {kSecretMode});
  if (s) s = write_in_place(folder + "/ca.crt", options_.ca_pem);
  if (!s) return s;
  // Nobody reads the web root: the Ingress agents compute the same answers.
  std::vector<std::string> argv{program,
                                "--accept-tos",
                                "--server=" + options_.directory,
                                "--email=" + options_.email,
                                "--path=" + folder,
                                "--http",
                                "--http.webroot=" + folder,
                                "--user-agent=kubus"};
  for (const std::string& host : hosts_) argv.push_back("--domains=" + host);
  argv.emplace_back("run");
  auto process = ChildProcess::start(argv, folder + "/log");
  if (!process) return process.error();
  process_ = *std::move(process);
  return {};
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
