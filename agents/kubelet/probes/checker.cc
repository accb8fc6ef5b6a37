#include "agents/kubelet/probes/checker.h"

#include "schemas/lib/base/utf8.h"
#include "services/common/net/url/redirect.h"

namespace kubus::kubelet {
namespace {

constexpr size_t kMaxOutput = 1024;

std::string url_of(const ClientRequest& g) {
  bool v6 = g.host.find(':') != std::string::npos;
  return std::string(g.tls ? "https://" : "http://") + (v6 ? "[" + g.host + "]" : g.host) + ":" +
         g.port + g.message.target;
}

// Resolves a redirect's location; false: it isn't an HTTP URL.
bool follow(std::string_view header, ClientRequest* next) {
  if (header.empty() || header.starts_with('#')) return false;
  std::string location =
      targets::redirected_url({next->tls, next->host, next->port, next->message.target}, header);
  auto url = targets::parse_url(location, targets::UrlBytes::kAny);
  if (url) *next = {url->tls, url->host, url->port, {"GET", url->target, next->message.headers}};
  return url.ok();
}

std::string shortened(const std::string& text) {
  return std::string(utf8_prefix(text, kMaxOutput));
}

Verdict verdict_of(const Result<ExecResult>& r) {
  if (!r) {
    bool cut = r.error().code == Code::kTimeout;
    return {.message = r.error().message, .cut = cut, .unknown = !cut};
  }
  if (r->exit_code == 0) return {true, ""};
  std::string said = shortened(r->out + r->err);
  if (said.empty()) said = "the command exited with code " + std::to_string(r->exit_code);
  return {false, std::move(said)};
}

Verdict verdict_of(const Status& s) {
  return s ? Verdict{true, ""} : Verdict{false, s.error().message};
}

}  // namespace

Checker::Checker(bus::Ports ports, Runtime& runtime, Network& network)
    : ports_(ports), runtime_(runtime), network_(network) {}

void Checker::run(const Check& check, const Where& where, bus::Duration timeout, Done done,
                  bool is_probe) {
  uint64_t number = next_++;
  Run& r = runs_[number];
  r.done = std::move(done);
  r.until = ports_.clock.now() + timeout;
  r.any_status = check.any_status;
  auto seconds = std::chrono::duration_cast<std::chrono::seconds>(timeout).count();
  r.cut = ports_.clock.after(timeout, [this, number, seconds] {
    finish(number, {false, "no answer within " + std::to_string(seconds) + " s", true});
  });
  std::string host = check.host.empty() ? where.address : check.host;
  bool of_port = check.kind == Check::Kind::kHttp || check.kind == Check::Kind::kTcp ||
                 check.kind == Check::Kind::kGrpc;
  if (of_port && (check.port < 1 || check.port > 65535)) {
    std::string why = "the container has no port \"" + check.port_name + "\"";
    r.turn = ports_.clock.after(bus::Duration(0), [this, number, why] {
      finish(number, {false, why});
    });
    return;
  }
  auto told = lifetime_.bind([this, number](Status s) { finish(number, verdict_of(s)); });
  switch (check.kind) {
    case Check::Kind::kExec:
      return exec(number, check, where.container_id, timeout, is_probe);
    case Check::Kind::kHttp:
      return get(number,
                 {check.tls, host, std::to_string(check.port), {"GET", check.path, check.headers}});
    case Check::Kind::kTcp:
      return network_.connect(host, check.port, timeout, told);
    case Check::Kind::kGrpc:
      return network_.health(host, check.port, check.service, timeout, told);
    case Check::Kind::kSleep:
      r.turn = ports_.clock.after(std::chrono::seconds(check.seconds), [this, number] {
        finish(number, {true, ""});
      });
      return;
  }
}

void Checker::exec(uint64_t number, const Check& check, const std::string& container_id,
                   bus::Duration timeout, bool is_probe) {
  auto seconds = std::chrono::ceil<std::chrono::seconds>(timeout).count();
  (runtime_.*(is_probe ? &Runtime::probe : &Runtime::exec))(
      container_id, check.command, seconds,
      lifetime_.bind([this, number](Result<ExecResult> r) { finish(number, verdict_of(r)); }));
}

void Checker::get(uint64_t number, ClientRequest request) {
  request.timeout = runs_.at(number).until - ports_.clock.now();
  network_.get(request, lifetime_.bind([this, number, request](Result<ClientAnswer> answer) {
    on_answer(number, request, answer);
  }));
}

// Redirects to the same host are followed; one to another host counts as a success.
void Checker::on_answer(uint64_t number, const ClientRequest& asked,
                        const Result<ClientAnswer>& answer) {
  auto run = runs_.find(number);
  if (run == runs_.end()) return;
  if (!answer)
    return finish(number, {false, "GET " + url_of(asked) + ": " + answer.error().message});
  ClientRequest next = asked;
  bool followed = targets::is_redirect(answer->status) && follow(answer->header("location"), &next);
  if (followed && next.host == asked.host) {
    if (++run->second.redirects <= targets::kMaxRedirects) return get(number, next);
    return finish(number, {false, "GET " + url_of(asked) + ": more than 10 redirects"});
  }
  bool good = run->second.any_status || (answer->status >= 200 && answer->status < 400);
  if (good) return finish(number, {true, ""});
  finish(number, {false, "HTTP probe failed with statuscode: " + std::to_string(answer->status)});
}

void Checker::finish(uint64_t number, Verdict verdict) {
  auto run = runs_.extract(number);
  if (run) run.mapped().done(verdict);
}

}  // namespace kubus::kubelet
