#include "agents/ingress/test_requests/tester.h"

#include <algorithm>

#include "agents/ingress/config/test_socket.h"
#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/routing/tls_secret.h"
#include "schemas/lib/base/check.h"

namespace kubus::ingress {
namespace {

// The test socket has no TLS, because a second bind would make haproxy load all certificates twice.
test_requests::Reply::Certificate check_certificates(const TestEntrance& entrance, int64_t now) {
  using enum test_requests::Reply::Certificate;
  if (entrance.certificates.empty()) return kNone;
  auto is_valid = [&](const std::string& pem) { return is_valid_for(pem, entrance.host, now); };
  return std::ranges::all_of(entrance.certificates, is_valid) ? kValid : kWrong;
}

}  // namespace

void Tester::execute(test_requests::Order order, test_requests::Respond respond) {
  auto job = jobs_.insert(jobs_.end(), {std::move(order), std::move(respond), ports_.clock.now()});
  job->replies.resize(job->order.targets.size());
  start(job);
}

// Returns false if the order has waited long enough.
bool Tester::postpone(Job job, bus::Duration time) {
  constexpr std::chrono::milliseconds kMaxWait{1500};
  if (ports_.clock.now() - job->arrived > kMaxWait) return false;
  job->timer = ports_.clock.after(time, [this, job] { start(job); });
  return true;
}

// Sends the requests that have no result yet.
void Tester::start(Job job) {
  constexpr std::chrono::milliseconds kPollTime{20};
  std::optional<Served> served = served_();
  if (!served) {
    if (!postpone(job, kPollTime)) respond_if_done(job);
    return;
  }
  std::map<test_requests::Target, Entries> distinct;
  for (size_t i = 0; i < job->order.targets.size(); ++i) {
    if (job->replies[i].kind == test_requests::Reply::Kind::kUnknown)
      distinct[job->order.targets[i]].push_back(i);
  }
  for (const auto& [target, entries] : distinct) {
    if (target.is_service()) {
      connect(job, *served, entries);
    } else {
      request(job, *served, entries);
    }
  }
  respond_if_done(job);
}

// The connections go to the Pods in turn, and not to the Service's address: a reply names its Pod.
void Tester::connect(Job job, const Served& served, const Entries& entries) {
  auto pods = pods_behind(served, job->order, job->order.targets[entries.front()]);
  if (!pods) return;
  if (pods->empty()) {
    for (size_t entry : entries) job->replies[entry].kind = test_requests::Reply::Kind::kFailed;
    return;
  }
  uint64_t turn = ports_.random.below(pods->size());
  for (size_t entry : entries) {
    if (!admit(job->order)) return;
    const PodEndpoint& to = (*pods)[turn++ % pods->size()];
    auto done = [this, job, entry, pod = to.pod](test_requests::Reply::Kind kind) {
      on_reply(job, entry, {.kind = kind, .pod = pod});
    };
    ++job->open;
    try_connection(loop_, to.endpoint, lifetime_.bind(done));
  }
}

void Tester::request(Job job, const Served& served, const Entries& entries) {
  const test_requests::Target& target = job->order.targets[entries.front()];
  auto entrance = entrance_of(served, job->order, target);
  if (!entrance) return;
  const std::string origin = (entrance->tls ? "https://" : "http://") + entrance->host;
  const auto certificate = check_certificates(*entrance, ports_.clock.wall_seconds());
  for (size_t entry : entries) {
    if (!admit(job->order)) return;
    auto socket = connect_at(directory_, test_socket(entrance->port, entrance->address));
    if (!socket) return;
    ++job->open;
    try_request(loop_, ports_.clock, *socket, test_request_text(*entrance, target.path),
                target.text,
                lifetime_.bind(
                    std::bind_front(&Tester::on_response, this, job, entry, origin, certificate)));
  }
}

// Sites that hang must not take all descriptors, and one namespace must leave some for the others.
bool Tester::admit(const test_requests::Order& order) {
  constexpr size_t kMaxOpen = 800, kMaxOpenInNamespace = 200;
  size_t all = 0, own = 0;
  for (const Execution& job : jobs_) {
    all += job.open;
    if (job.order.ns == order.ns && job.order.by_gateway == order.by_gateway) own += job.open;
  }
  if (all >= kMaxOpen || own >= kMaxOpenInNamespace) return false;
  Allowance& allowance = order.by_gateway ? for_commands_ : for_guards_;
  return allowance.take(order.ns, ports_.clock.now());
}

void Tester::on_response(Job job, size_t entry, const std::string& origin,
                         test_requests::Reply::Certificate certificate, TestResponse response) {
  if (!response.target.empty()) {
    response.reply.certificate = certificate;
    const std::string& path = job->order.targets[entry].path;
    // A redirect to the page itself is a loop, so no visitor gets a page.
    if (response.location == path || response.location == origin + path)
      response.reply.has_text = false;
    const std::string line = "GET " + path.substr(0, path.find('?')),
                      bytes = std::to_string(response.bytes);
    response.reply.pod = counter_.log_test(
        {.ended_ms = ports_.clock.wall_ns() / 1'000'000,
         .status = response.reply.status != 0 ? response.reply.status : kClientLeft,
         .latency_ms = static_cast<uint64_t>(response.latency.count()),
         .bytes = bytes,
         .client = kTestClient,
         .target = response.target,
         .request = line});
  }
  if (response.reply.kind == test_requests::Reply::Kind::kUnknown) job->has_refusal = true;
  on_reply(job, entry, std::move(response.reply));
}

void Tester::on_reply(Job job, size_t entry, test_requests::Reply reply) {
  if (!KUBUS_HOLDS(ports_.log, job->open > 0)) return;
  --job->open;
  job->replies[entry] = std::move(reply);
  respond_if_done(job);
}

void Tester::respond_if_done(Job job) {
  constexpr std::chrono::milliseconds kRepeatTime{100};
  if (job->open > 0) return;
  // A request names the backends of one model, so a worker that runs another refuses it.
  if (std::exchange(job->has_refusal, false)) {
    std::optional<Served> served = served_();
    if (served && served->is_changing && postpone(job, kRepeatTime)) return;
  }
  job->respond(job->replies);
  jobs_.erase(job);
}

}  // namespace kubus::ingress
