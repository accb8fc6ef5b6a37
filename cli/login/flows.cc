#include "cli/login/flows.h"

#include <fmt/format.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <ctime>
#include <memory>
#include <optional>
#include <utility>

#include "cli/login/calls.h"
#include "cli/ui/browser.h"
#include "services/common/net/http/http.h"

namespace kubus::cli {
namespace {

void print_step(const std::string& text) {
  std::printf("%s\n", text.c_str());
  std::fflush(stdout);
}

// Waits on the loopback address for the browser's return. Every user of the machine and every site
// can send requests there, so only one with the attempt's state counts.
class RedirectListener : bus::Log {
 public:
  Status listen(const BrowserFlow& flow) {
    Status s = listen_on(flow.port);
    if (!s && flow.may_change_port) {
      std::fprintf(stderr, "Warning: port %d is in use; the provider may refuse another one\n",
                   flow.port);
      s = listen_on(0);
    }
    if (!s) return Error(Code::kUnavailable, "can't listen on " + s.error().message);
    attempt_ = login::new_attempt(fmt::format("http://127.0.0.1:{}/callback", port()));
    return {};
  }

  uint16_t port() const { return server_->port(); }
  const login::Attempt& attempt() const { return attempt_; }

  Result<login::Redirect> wait() {
    boost::asio::steady_timer deadline(loop_, std::chrono::minutes(10));
    deadline.async_wait([this](const auto&) {
      if (!result_) result_.emplace(Error(Code::kTimeout, "there was no login within 10 minutes"));
    });
    // The browser's file must be removed.
    boost::asio::signal_set signals(loop_, SIGINT, SIGTERM, SIGHUP);
    signals.async_wait([this](const auto&, int) {
      if (!result_) result_.emplace(Error(Code::kTimeout, "interrupted"));
    });
    while (!result_) loop_.run_one();
    server_->close([this] { loop_.stop(); });  // sends the browser's answer
    loop_.run();
    return *result_;
  }

 private:
  void write(bus::Level, std::string_view) override {}

  Status listen_on(uint16_t port) {
    http::HttpOptions options;
    options.port = port;
    options.tls = false;
    bus::Log& log = *this;
    server_ = std::make_unique<http::HttpServer>(loop_, log, options,
                                                 [this](const auto& e) { answer(*e); });
    return server_->start();
  }

  void answer(http::Exchange& exchange) {
    constexpr int kOk = 200, kBadRequest = 400;
    const http::HttpRequest& r = exchange.request();
    login::Redirect redirect{r.query_value("state"), r.query_value("code"), r.query_value("iss"),
                             r.query_value("error"), r.query_value("error_description")};
    bool ours = !result_ && r.path == "/callback" && login::belongs_to(redirect, attempt_);
    const char* text = !ours                    ? "This isn't the login that kubus is waiting for."
                       : redirect.error.empty() ? "Close this tab and return to the terminal."
                                                : "The login has failed. The terminal shows why.";
    exchange.respond(
        ours ? kOk : kBadRequest, "text/html; charset=utf-8",
        fmt::format(R"(<!doctype html><html lang="en"><title>Kubus</title>)"
                    R"(<meta name="color-scheme" content="light dark">)"
                    R"(<body style="font:16px system-ui;text-align:center;margin-top:20vh">)"
                    "<h1>Kubus</h1><p>{}</p>",
                    text),
        {{"Cache-Control", "no-store"}, {"Referrer-Policy", "no-referrer"}});
    if (ours) result_.emplace(std::move(redirect));
  }

  boost::asio::io_context loop_;
  std::unique_ptr<http::HttpServer> server_;
  login::Attempt attempt_;
  std::optional<Result<login::Redirect>> result_;
};

}  // namespace

Result<login::Tokens> log_in_with_browser(const login::Provider& provider,
                                          const login::Endpoints& endpoints,
                                          const BrowserFlow& flow) {
  RedirectListener listener;
  if (Status s = listener.listen(flow); !s) return s.error();
  std::string url = login::authorization_url(provider, endpoints, listener.attempt());
  if (std::string tunnel = ssh_tunnel_command(listener.port()); !tunnel.empty())
    print_step(fmt::format("First run this on the machine with the browser:\n\n  {}\n", tunnel));
  print_step(fmt::format("{}:\n\n  {}\n",
                         flow.program.empty() ? "Open this address in a browser"
                                              : "Log in in your browser. If none opens, use",
                         url));
  std::optional<Browser> browser(std::in_place);
  if (Status s = flow.program.empty() ? Status() : browser->open(flow.program, url); !s)
    std::fprintf(stderr, "Warning: can't open a browser: %s\n", s.error().message.c_str());
  auto redirect = listener.wait();
  browser.reset();
  if (!redirect) return redirect.error();
  auto call = login::code_call(provider, endpoints, listener.attempt(), *redirect);
  if (!call) return call.error();
  auto answer = send_call(*call, trusting(provider.authority_pem));
  if (!answer) return answer.error();
  return login::read_tokens(provider, *answer, listener.attempt().nonce, ::time(nullptr));
}

Result<login::Tokens> log_in_with_device_code(const login::Provider& provider,
                                              const login::Endpoints& endpoints) {
  constexpr int64_t kSlowerSeconds = 5;
  constexpr int kMaxFailures = 5;
  auto send = [&](const login::Call& c) { return send_call(c, trusting(provider.authority_pem)); };
  login::Attempt attempt = login::new_attempt("");
  auto offer = send(login::device_call(provider, endpoints, attempt));
  if (!offer) return offer.error();
  auto code = login::read_device_code(*offer);
  if (!code) {
    code.error().message += "\n  With --no-open, a browser's login works without a device code.";
    return code.error();
  }
  print_step(fmt::format("Open this address on any device:\n\n  {}\n\nThe code is {}",
                         code->url_with_code.empty() ? code->url : code->url_with_code,
                         code->user_code));
  boost::asio::io_context loop;
  int failures = 0;
  for (int64_t end = ::time(nullptr) + code->valid_seconds; ::time(nullptr) < end;) {
    boost::asio::steady_timer(loop, std::chrono::seconds(code->interval_seconds)).wait();
    auto answer = send(login::poll_call(provider, endpoints, attempt, *code));
    std::string refusal = answer ? login::refusal_of(*answer) : "";
    if (refusal == "slow_down") code->interval_seconds += kSlowerSeconds;
    if (refusal == "slow_down" || refusal == "authorization_pending") {
      failures = 0;
      continue;
    }
    auto tokens = answer ? login::read_tokens(provider, *answer, "", ::time(nullptr))
                         : Result<login::Tokens>(answer.error());
    if (tokens || tokens.error().code == Code::kUnauthorized || ++failures == kMaxFailures)
      return tokens;
  }
  return Error(Code::kTimeout, "the code has expired without a login");
}

}  // namespace kubus::cli
