#include "cli/ui/guard.h"

#include <fmt/format.h>
#include <openssl/crypto.h>

#include <algorithm>
#include <boost/json.hpp>

#include "agents/machine/state/passwords.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/json_fields.h"
#include "services/dashboard/serve/sites.h"

namespace kubus::cli {
namespace {

bool is_same_secret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

Error needs_link(std::string_view why) {
  return {
      Code::kUnauthorized,
      fmt::format("{}; for a new link, press Enter in the terminal of `kubus ui` or start it again",
                  why)};
}

}  // namespace

UiGuard::UiGuard(const bus::Clock& clock, dashboard::PageSession session,
                 http::HttpServer::Handler api)
    : clock_(clock),
      session_(std::move(session)),
      api_(std::move(api)),
      secret_(machine::random_password()) {}

std::string UiGuard::new_code() {
  constexpr size_t kMaxCodes = 100;
  if (codes_.size() == kMaxCodes) codes_.pop_front();
  return codes_.emplace_back(LinkCode{machine::random_password(), clock_.wall_seconds()}).text;
}

void UiGuard::handle(std::shared_ptr<http::Exchange> exchange) {
  const http::HttpRequest& r = exchange->request();
  if (!dashboard::names_loopback(r)) {
    return answer_ui_error(*exchange,
                           Error(Code::kForbidden, "the host must be 127.0.0.1 or localhost"));
  }
  // Other sites may link to the page.
  bool page = dashboard::is_for_page(r), session = r.path == dashboard::kSessionPath;
  if ((!page || session) && dashboard::is_from_other_site(r))
    return answer_ui_error(*exchange, Error(Code::kForbidden, "other sites may not use this port"));
  if (session && r.method == "POST") return redeem_code(*exchange);
  if (page) return dashboard::answer_page(*exchange, session_);
  if (!is_same_secret(r.header("authorization"), fmt::format("Bearer {}", secret_)))
    return answer_ui_error(*exchange, needs_link("this browser isn't logged in"));
  exchange->set_peer({});  // lifts the limits of connections without credentials
  api_(std::move(exchange));
}

void UiGuard::redeem_code(http::Exchange& exchange) {
  constexpr int kOk = 200;
  constexpr int64_t kCodeSeconds = 600;
  std::erase_if(codes_, [&](const LinkCode& c) {
    return clock_.wall_seconds() - c.made_seconds >= kCodeSeconds;
  });
  boost::system::error_code ignored;
  std::string code = string_in(boost::json::parse(exchange.request().body, ignored), "code");
  if (std::erase_if(codes_, [&](const LinkCode& c) { return is_same_secret(c.text, code); }) == 0)
    return answer_ui_error(exchange,
                           needs_link("this link was already used, has expired or is invalid"));
  exchange.respond(kOk, "application/json",
                   boost::json::serialize(boost::json::object{{"token", secret_}}),
                   ui_data_headers());
}

void answer_ui_error(http::Exchange& exchange, const Error& error) {
  boost::json::object status{{"kind", "Status"},
                             {"apiVersion", "v1"},
                             {"status", "Failure"},
                             {"message", error.message},
                             {"reason", status_reason(error.code)},
                             {"code", http_status(error.code)}};
  exchange.respond(http_status(error.code), "application/json", boost::json::serialize(status),
                   ui_data_headers());
}

http::Headers ui_data_headers() {
  return {{"Content-Security-Policy", "sandbox"},
          {"X-Content-Type-Options", "nosniff"},
          {"Cache-Control", "no-store"}};
}

}  // namespace kubus::cli
