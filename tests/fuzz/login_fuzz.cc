// What a login reads, after a line that names it: "cookie" for the header Cookie, and "answer" for
// the documents of a cluster or a provider. Addresses must use HTTPS, and messages be printable.
#include <boost/json.hpp>

#include "schemas/lib/base/printable.h"
#include "services/common/net/login/protocol.h"
#include "services/gateway/sessions/cookies.h"
#include "tests/fuzz/input.h"

namespace {

using namespace kubus;

template <class T>
bool accepted(const Result<T>& result) {
  KUBUS_CHECK(result || printable(result.error().message) == result.error().message);
  return result.ok();
}

void check_cookie(const std::string& text) {
  http::HttpRequest request;
  request.headers = {{"cookie", text}, {gateway::kSessionKeyHeader, std::string(64, 'a')}};
  KUBUS_CHECK(gateway::SealedCookie(request, "session").read().empty());
  gateway::remove_session(&request);
  std::string left = "; " + request.header("cookie");
  KUBUS_CHECK(left.find(std::string("; ").append(gateway::kCookiePrefix)) == std::string::npos);
}

void check_answer(const std::string& text) {
  login::Provider provider{"https://a", "c"};
  if (auto all = login::read_providers(text); accepted(all)) {
    for (const login::Provider& one : *all) KUBUS_CHECK(login::request_of({one.issuer}).ok());
  }
  boost::system::error_code ignored;
  if (auto found = login::read_endpoints(provider, boost::json::parse(text, ignored));
      accepted(found))
    KUBUS_CHECK(login::request_of({found->authorization}) && login::request_of({found->token}));
  for (int status : {200, 400}) {
    if (auto code = login::read_device_code({status, {}, text}); accepted(code))
      KUBUS_CHECK(code->interval_seconds > 0 && printable(code->url) == code->url);
    if (auto tokens = login::read_tokens(provider, {status, {}, text}, "", 1000); accepted(tokens))
      KUBUS_CHECK(login::is_token(tokens->id) && tokens->expires > 0);
  }
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  fuzz::Input in(data, size);
  bool cookie = in.line() == "cookie";
  (cookie ? check_cookie : check_answer)(std::string(in.rest()));
  return 0;
}
