// User: checks permissions, the password hash, and the token's digest and name.
#include <algorithm>

#include "bus/actors.h"
#include "bus/grants.h"
#include "bus/rehearsal_subjects.h"
#include "schemas/lib/base/hex.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/bcrypt.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxGrants = 100;

// Checks the permissions that `before` lacks: a kind may have been removed since.
Status check_grants(const Context& ctx, const json::object& before, const json::object& after) {
  const json::array& old = array_in(object_in(before, "spec"), "may");
  const json::array& may = array_in(object_in(after, "spec"), "may");
  FieldErrors errors;
  for (size_t i = 0; i < may.size() && i < kMaxGrants; ++i) {
    if (std::find(old.begin(), old.end(), may[i]) != old.end()) continue;
    auto grant = bus::parse_grant(text_of(may[i]), ctx.kinds);
    if (!grant) errors.invalid(indexed("spec.may", i), may[i], grant.error().message);
  }
  if (errors.empty()) return {};
  return errors.error(ctx.kind.kind, text_in(object_in(after, "metadata"), "name"));
}

// A token authenticates as the User's name. Names have no colon, which excludes "system:…".
void check_token(std::string_view name, std::string_view digest, FieldErrors* errors) {
  constexpr size_t kDigits = 64;
  if (!is_hex(digest, kDigits))
    errors->invalid("spec.tokenDigest", "<digest>", "must be a SHA-256 digest in lower-case hex");
  // A rehearsal writes nothing, and earlier releases permitted its name.
  auto is_named = [&](const bus::ActorInfo& actor) {
    return actor.name == name && name != bus::kRehearsalActor;
  };
  if (name == "kubus-admin" || std::ranges::any_of(bus::actors(), is_named)) {
    errors->forbidden("metadata.name",
                      "the history uses this name for the administrator or a component; choose "
                      "another one");
  }
}

class User final : public KindBehaviour {
 public:
  Status admit(Context& ctx, json::object& object) const override {
    return check_grants(ctx, {}, object);
  }
  Status admit_change(Context& ctx, const json::object& before,
                      json::object& after) const override {
    return check_grants(ctx, before, after);
  }
  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const json::object& spec = object_in(object, "spec");
    const json::array& may = array_in(spec, "may");
    if (may.size() > kMaxGrants)
      errors->forbidden("spec.may", "a user can have at most 100 permissions");
    std::string_view hash = text_in(spec, "passwordHash");
    if (!hash.empty() && !is_bcrypt(hash))
      errors->invalid("spec.passwordHash", "<hash>", "must be a bcrypt hash");
    if (std::string_view digest = text_in(spec, "tokenDigest"); !digest.empty())
      check_token(text_in(object_in(object, "metadata"), "name"), digest, errors);
  }
};

}  // namespace

KUBUS_KIND("kubus.io", User, User);

}  // namespace kubus::store::kinds
