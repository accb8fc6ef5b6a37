// What a standing guard may revert, and which writes are refused after a revert. The store, the
// controllers and the CLI share it. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::guards {

// Of a Guard: a person lets the values through that it has reverted.
inline constexpr std::string_view kAllowedAnnotation = "kubus.io/allowed";
// The values of a StandingGuard's status.state.
inline constexpr std::string_view kActive = "Active", kBlocked = "Blocked";

const schema::KindInfo& standing_kind();

// Whether it is a kind of workloads, of their configuration or of their routes.
bool is_revertible(const schema::KindInfo& kind);
bool is_workload(const schema::KindInfo& kind);

// Why the Guard of a release only alerts.
enum class Exemption : uint8_t {
  kInstallation,
  kSecretAlone,
  kOtherKinds,
  kAdministrator,
  kAllowed
};
std::string_view name_of(Exemption exemption);

// The spec.release of a Guard, without its contents.
struct GuardedRelease {
  std::vector<uint64_t> revisions, revertible;
  std::optional<Exemption> exemption;
};
// Returns nullopt for the Guard of a command.
std::optional<GuardedRelease> release_of(const Object& guard);
// Whether it is the Guard of a standing guard, and has begun to revert.
bool has_reverted(const Object& guard);

// Returns the digest of what a release sets in a revertible object; "" for an empty object.
// Scaling, pausing and restarting don't change it.
std::string digest_of_content(const Object& object);

struct Content {
  std::string before = {}, after = {};  // digests
  // A digest would confirm a guess of a Secret's value, so a Secret has these instead.
  Revision before_at = {}, after_at = {};
  // If `before` was a release that another Guard has reverted too: the digests from before that.
  std::set<std::string> earlier = {};
};
using Contents = std::map<ObjectKey, Content>;
// `others`: the Guards of its namespace.
Contents contents_of(const Object& guard, const schema::Registry& kinds,
                     const std::vector<Object>& others = {});

// Whether a write gives the object the content that the release gave it. Empty objects don't exist.
// It is false for each Secret, because a write of a Secret alone must never be refused.
bool brings_back(const Contents& contents, const ObjectKey& key, const Object& before,
                 const Object& after);
// Whether each object is as before or after the release. A third content may be the repair that
// the others needed. `read` returns an object at a revision, or at 0 the present one. It returns
// nullopt if that can't be read, and the object then doesn't count.
using VersionReader = std::function<std::optional<Object>(const ObjectKey&, Revision)>;
bool is_unrepaired(const Contents& contents, const VersionReader& read);

}  // namespace kubus::guards
