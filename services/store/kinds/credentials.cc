// Revocation: its name and time. Login: who writes it, and which of two logins counts.
#include <algorithm>

#include "bus/actors.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/credentials/revocations.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

bool is_sent_by(const Context& ctx, std::string_view component) {
  const bus::ActorInfo* actor = bus::find_actor(ctx.actor);
  return ctx.identity == nullptr && actor != nullptr && actor->name == component;
}

int64_t seconds_at(const json::object& spec, std::string_view key) {
  return codec::parse_time(text_in(spec, key)).value_or(0);
}

class Revocation final : public KindBehaviour {
 public:
  void prepare_create(Context& ctx, json::object& object) const override {
    json::object& spec = make_object(object, "spec");
    if (text_in(spec, "fingerprint").empty() && text_in(spec, "issuedUntil").empty())
      spec["issuedUntil"] = codec::format_time(ctx.now_unix_seconds);
    std::string name = revocations::Revocation::from(spec).name();
    json::object& meta = make_object(object, "metadata");
    meta["name"] = name;
    // With an owner, the garbage collector would try to delete it without end.
    for (const char* key : {"generateName", "ownerReferences", "finalizers"}) meta.erase(key);
  }
  // After a restore, the supervisor repeats Revocations with their own times.
  Status admit(Context& ctx, json::object& object) const override {
    if (seconds_at(object_in(object, "spec"), "issuedUntil") <= ctx.now_unix_seconds ||
        is_sent_by(ctx, "supervisor") || ctx.actor == "store")
      return {};
    return forbidden(ctx.kind, object, "spec.issuedUntil can't be in the future");
  }
  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const json::object& spec = object_in(object, "spec");
    for (const char* key : {"fingerprint", "keyDigest"}) {
      std::string_view digest = text_in(spec, key);
      if (!digest.empty() && !is_hex(digest, revocations::kDigestDigits)) {
        errors->invalid(std::string("spec.") + key, json::value(digest),
                        "must be a SHA-256 digest in lower-case hex");
      }
    }
    if (!text_in(spec, "fingerprint").empty()) {
      if (!text_in(spec, "issuedUntil").empty())
        errors->forbidden("spec.issuedUntil", "can't be combined with a fingerprint");
      return;
    }
    if (text_in(spec, "user").empty()) errors->required("spec.user", "or a fingerprint");
    if (!text_in(spec, "keyDigest").empty())
      errors->forbidden("spec.keyDigest", "needs a fingerprint");
    if (seconds_at(spec, "issuedUntil") <= 0)
      errors->forbidden("spec.issuedUntil", "must be after 1970");
  }
};

class Login final : public KindBehaviour {
 public:
  // Gateways report the tokens that they see in any order.
  void prepare_update(Context& ctx, const json::object& before,
                      json::object& after) const override {
    constexpr int64_t kMaxAhead = 300;  // a later time is from a clock that was wrong
    const json::object& old = object_in(before, "spec");
    json::object& spec = make_object(after, "spec");
    int64_t was = seconds_at(old, "time"), now = seconds_at(spec, "time");
    if (!is_sent_by(ctx, "gateway") || now > was || was > ctx.now_unix_seconds + kMaxAhead) return;
    json::array both(spec.storage());
    for (const json::value& group : array_in(old, "groups")) {
      if (now < was || std::ranges::count(array_in(spec, "groups"), group) > 0)
        both.push_back(group);
    }
    spec = old;
    spec.erase("groups");
    if (!both.empty()) spec["groups"] = std::move(both);
  }
  Status admit(Context& ctx, json::object& object) const override {
    if (is_sent_by(ctx, "gateway")) return {};
    return forbidden(ctx.kind, object, "only gateways record logins");
  }
  Status admit_change(Context& ctx, const json::object& before,
                      json::object& after) const override {
    return same(before, after, "spec") ? Status() : admit(ctx, after);
  }
};

}  // namespace

KUBUS_KIND("kubus.io", Revocation, Revocation);
KUBUS_KIND("kubus.io", Login, Login);

}  // namespace kubus::store::kinds
