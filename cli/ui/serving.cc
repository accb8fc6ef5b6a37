#include "cli/ui/serving.h"

#include <fmt/format.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <csignal>
#include <cstdio>
#include <optional>

#include "cli/output/standard_stream.h"
#include "cli/ui/browser.h"
#include "cli/ui/gateway_link.h"
#include "cli/ui/guard.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"

namespace kubus::cli {
namespace {

// Returns the cluster's name if its gateway has the dashboard, and so the routes that it reads.
Result<std::string> name_of_gateway(Session& session, GatewayLink& gateway) {
  constexpr int kOk = 200, kNotFound = 404;
  auto answer = session.await<http::ClientAnswer>(
      [&](const auto& done) { gateway.get(dashboard::kSessionPath, done); });
  if (!answer && answer.error().code != Code::kNotFound) return answer.error();
  // Even older releases lack the WebSocket too.
  if (!answer || answer->status == kNotFound) {
    return Error(Code::kUnavailable,
                 "the cluster runs a release of Kubus without the dashboard; upgrade it with "
                 "`kubus upgrade`");
  }
  if (answer->status != kOk) {
    return Error(Code::kUnavailable, fmt::format("the cluster answered GET {} with status {}",
                                                 dashboard::kSessionPath, answer->status));
  }
  boost::system::error_code ignored;
  return string_in(boost::json::parse(answer->body, ignored), "name");
}

// A job in the background must leave the terminal to the shell.
bool may_read_input() {
  std::signal(SIGTTIN, SIG_IGN);  // in case it is moved there later
  return ::isatty(STDIN_FILENO) == 0 || ::tcgetpgrp(STDIN_FILENO) == ::getpgrp();
}

void print_ui_lines(const std::string& lines) {
  std::printf("%s\n", lines.c_str());
  std::fflush(stdout);
}

}  // namespace

Status serve_ui(const Invocation& call, Session& session, UiSource source) {
  bus::Host& host = session.host();
  GatewayLink gateway(host, std::move(source.context));
  auto cluster = name_of_gateway(session, gateway);
  if (!cluster) return cluster.error();
  std::string name = source.name.empty() ? *cluster : source.name;
  UiGuard guard(host.ports().clock, {source.mode, name, call.options.text("namespace")},
                [&](std::shared_ptr<http::Exchange> e) { gateway.pass(std::move(e)); });
  http::HttpOptions options;
  options.port = static_cast<uint16_t>(call.options.number("port"));
  options.tls = false;
  http::HttpServer server(host.loop(), host.ports().log, options,
                          [&](std::shared_ptr<http::Exchange> e) { guard.handle(std::move(e)); });
  if (Status s = server.start(); !s) {
    return Error(Code::kUnavailable,
                 fmt::format("can't listen on {}; choose another with --port", s.error().message));
  }
  auto new_link = [&] {
    return fmt::format("http://127.0.0.1:{}/ui/#code={}", server.port(), guard.new_code());
  };
  print_ui_lines(fmt::format("The dashboard of {}:\n\n  {}\n", printable(name), new_link()));
  if (std::string tunnel = ssh_tunnel_command(server.port()); !tunnel.empty())
    print_ui_lines(
        fmt::format("First run this on the machine with the browser:\n\n  {}\n", tunnel));
  // Removes the browser's file early, because a closed terminal ends this process without cleanup.
  std::optional<Browser> browser(std::in_place);
  auto removal = host.ports().clock.after(std::chrono::minutes(1), [&] { browser.reset(); });
  if (std::string program = Browser::program(); !program.empty() && !call.options.flag("no-open")) {
    if (Status s = browser->open(program, new_link()); !s)
      std::fprintf(stderr, "Warning: can't open a browser: %s\n", s.error().message.c_str());
  }
  std::optional<StandardStream> input;
  if (may_read_input()) {
    input.emplace(host.loop(), STDIN_FILENO).read([&](std::string_view typed) {
      if (typed.find('\n') != typed.npos) print_ui_lines(fmt::format("  {}", new_link()));
    });
  }
  print_ui_lines(
      input && ::isatty(STDIN_FILENO) != 0
          ? "A link works once, within 10 minutes. Press Enter for another, or Ctrl-C to stop."
          : "The link works once, within 10 minutes.");
  if (!source.check) session.run_until([] { return false; });
  while (source.check && session.run_for(std::chrono::seconds(1))) {
    if (Status s = source.check(); !s) return s;
  }
  return {};
}

}  // namespace kubus::cli
