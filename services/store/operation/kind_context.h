// What the rules of kinds/ see of an operation and of the state.
#pragma once

#include "services/store/kinds/kinds.h"
#include "services/store/operation/scope.h"

namespace kubus::store {

class KindContext final : private kinds::Lookup, public kinds::Context {
 public:
  // A request that admission runs several times draws the same random numbers each time, except
  // in stages that don't run each time.
  enum Numbers : uint8_t { kSameNumbers, kFreshNumbers };
  KindContext(const Scope& s, const schema::KindInfo& kind, std::string_view ns,
              std::string_view name, Numbers numbers = kSameNumbers);
  KindContext(const KindContext&) = delete;

 private:
  std::optional<Object> get(const ObjectKey& key) const override;
  std::vector<Object> all(const schema::KindInfo& kind) const override;
  std::vector<Object> in(const schema::KindInfo& kind, std::string_view ns) const override;

  const Scope& scope_;
};

}  // namespace kubus::store
