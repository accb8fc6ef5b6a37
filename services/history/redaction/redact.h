// Removes values from objects: those at some paths, or everything but the object's identity, and
// copies of them elsewhere in the object, as in the annotation of a client's last apply.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::store {

using Values = std::set<std::string, std::less<>>;

// Removes certain values from objects. Pure; any thread.
class Redactor {
 public:
  virtual ~Redactor() = default;
  // Adds the texts at the redacted paths to `values`. Returns whether the object has any.
  virtual bool collect(ByteView object, Values* values) const = 0;
  // Returns the object without the values and without copies of these texts anywhere in it; nullopt
  // if it has none of them.
  virtual std::optional<Buffer> redact(ByteView object, const Values& values) const = 0;
  // Whether the object holds copies of the values anywhere.
  virtual bool holds_copy(ByteView object, const Values& values) const = 0;
  // The text without copies of the values.
  virtual std::string scrub(std::string_view text, const Values& values) const = 0;
  // As the purged event lists them.
  virtual std::vector<std::string> paths() const = 0;
};

inline constexpr std::string_view kPurgedText = "[purged]";

// "data.password", "spec.containers[name=web].env[0].value", "data[app.conf]"; after a map the rest
// of the path is its key. No paths: everything but the identity. kBadRequest names a path that the
// kind doesn't have.
Result<std::shared_ptr<const Redactor>> redactor_of(const schema::KindInfo& kind,
                                                    std::vector<std::string> paths);

}  // namespace kubus::store
