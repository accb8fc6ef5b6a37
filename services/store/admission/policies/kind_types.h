// The schemas of kinds, for threads that can't read the store.
#pragma once

#include <memory>

#include "schemas/lib/cel/type.h"
#include "services/store/operation/scope.h"

namespace kubus::structural {
class Schema;
}

namespace kubus::store::policies {

// One version of a kind. Create it on the loop thread; its functions are for workers.
class KindTypes {
 public:
  KindTypes(const Scope& s, const schema::KindInfo& version);

  const schema::KindInfo& version() const { return *version_; }
  // Compiles the schema of a custom kind. Returns null for a built-in one.
  std::shared_ptr<const structural::Schema> custom_schema() const;
  // Returns the type of its objects in expressions.
  cel::TypePtr expression_type() const;

 private:
  const schema::KindInfo* version_;
  Payload definition_;
};

}  // namespace kubus::store::policies
