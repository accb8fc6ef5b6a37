#include "services/bridge/sinks/rights_check.h"

#include <fmt/format.h>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::bridge {
namespace {

SecretData secret_data_of(const Object& secret) {
  SecretData out;
  boost::json::value whole = codec::to_value(secret.kind(), secret.bytes());
  const boost::json::object& data = object_in(whole, "data");
  for (const auto& entry : data) {
    if (auto plain = codec::from_base64(text_in(data, entry.key())))
      out.emplace(entry.key(), as_text(*plain));
  }
  return out;
}

Result<Object> object_in_outcome(const kit::Answer& answer, size_t i,
                                 const schema::KindInfo& kind) {
  if (Status st = kit::status_of(answer.outcome(i)); !st) return st.error();
  return inquiry::object_in(answer, kind, answer.outcome(i).object());
}

}  // namespace

wire::RequestT rights_request(const Object& subscription) {
  wire::RequestT request = kit::request_for(wire::Verb::Get, subscription.key());
  std::string secret = subscription.field("spec.target.secretName").value_or("");
  if (!secret.empty()) {
    ObjectKey key{&schema::builtin_kind("", "secrets"), std::string(subscription.ns()), secret};
    request.operations.push_back(std::move(kit::request_for(wire::Verb::Get, key).operations[0]));
    request.operations.back()->label_selector = fmt::format("subscription={}", subscription.name());
  }
  return request;
}

Result<SecretData> secret_if_permitted(const Object& subscription, const kit::Answer& answer) {
  auto stored = object_in_outcome(answer, 0, subscription.kind());
  if (!stored) return stored.error();
  if (stored->uid() != subscription.uid() || stored->generation() != subscription.generation())
    return Error(Code::kConflict, "the Subscription has changed");
  if (answer.reply().outcomes()->size() == 1) return SecretData();
  auto secret = object_in_outcome(answer, 1, schema::builtin_kind("", "secrets"));
  if (secret) return secret_data_of(*secret);
  if (secret.error().code == Code::kNotFound) secret.error().code = Code::kInvalid;
  return secret.error();
}

}  // namespace kubus::bridge
