// Which Pods may run on a guest. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::core::v1 {
struct PodSpec;
}

namespace kubus::guests {

// The reason of the Event and of the condition DisruptionTarget of a Pod that must leave a guest.
inline constexpr const char* kEvictionReason = "EvictedFromGuest";
// The text of each Obstacle starts with these words. `why` looks for them.
inline constexpr const char* kCannot = "a guest node can't ";

// Whether a toleration has the key kMark. One without a key doesn't count.
bool accepts_guests(const core::v1::PodSpec* spec);

// All that the decision reads of a Pod.
struct Needs {
  static Needs of(const Object& pod);

  struct Claim {
    std::string name;
    // Of an ephemeral volume, whose claim may not exist yet.
    std::string storage_class = {};
    bool gets_default_class = false;
  };
  bool accepts_guests = false, has_own_network = true;
  std::string ns;
  std::string pushed_image, annotation;  // the first that needs our kubelet; "": none
  std::vector<std::pair<std::string, std::string>> labels;
  std::vector<Claim> claims;
};

// The other objects on which the decision depends.
struct Cluster {
  static std::vector<const schema::KindInfo*> kinds();
  static Cluster in_caches(
      const std::function<const storage::Objects&(const schema::KindInfo&)>& cache_of);

  std::function<Object(const ObjectKey&)> find;  // an empty Object: absent
  std::function<std::vector<Object>(const schema::KindInfo&, const std::string& ns)> list;
};

struct Obstacle {
  enum class Type : uint8_t { kNoToleration, kPushedImage, kAnnotation, kLocalClaim, kPolicy };
  Type type;
  std::string name;  // of the taint, image, annotation, claim or NetworkPolicy

  // Returns "a guest node can't enforce the NetworkPolicy deny-all".
  std::string text() const;
  friend bool operator==(const Obstacle&, const Obstacle&) = default;
};

// Returns the first obstacle in the order of the types. A claim that doesn't exist is no obstacle
// yet: the Pod can't start without it.
std::optional<Obstacle> obstacle_of(const Needs& pod, const Cluster& cluster);

}  // namespace kubus::guests
