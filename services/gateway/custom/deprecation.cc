#include "services/gateway/custom/deprecation.h"

#include <fmt/format.h>

#include "schemas/lib/schema/custom_info.h"
#include "services/gateway/api/discovery.h"
#include "services/gateway/api/warnings.h"
#include "services/gateway/http/forwarding.h"

namespace kubus::gateway {
namespace {

class WarnedExchange final : public ForwardingExchange {
 public:
  WarnedExchange(std::shared_ptr<Exchange> inner, std::string warning)
      : ForwardingExchange(std::move(inner)), warning_(std::move(warning)) {}

  void respond(int status, std::string_view type, std::string body, Headers headers) override {
    headers.push_back(warning_header(warning_));
    ForwardingExchange::respond(status, type, std::move(body), std::move(headers));
  }
  void start_stream(int status, std::string_view type, Headers headers) override {
    headers.push_back(warning_header(warning_));
    ForwardingExchange::start_stream(status, type, std::move(headers));
  }

 private:
  std::string warning_;
};

std::string default_deprecation(const schema::KindInfo& kind, const schema::Registry& kinds) {
  const schema::KindInfo* best = &kind;
  for (const schema::KindInfo* other : kinds.kinds()) {
    if (*other == kind && other->served() && other->custom && !other->custom->deprecated &&
        is_preferred_version(other->version, best->version))
      best = other;
  }
  std::string text = fmt::format("{} {} is deprecated", kind.api_version(), kind.kind);
  return best == &kind ? text : fmt::format("{}; use {} {}", text, best->api_version(), kind.kind);
}

}  // namespace

std::shared_ptr<Exchange> warn_if_deprecated(std::shared_ptr<Exchange> exchange,
                                             const schema::KindInfo& kind,
                                             const schema::Registry& kinds) {
  if (!kind.custom || !kind.custom->deprecated) return exchange;
  const std::string& own = kind.custom->deprecation_warning;
  return std::make_shared<WarnedExchange>(std::move(exchange),
                                          own.empty() ? default_deprecation(kind, kinds) : own);
}

}  // namespace kubus::gateway
