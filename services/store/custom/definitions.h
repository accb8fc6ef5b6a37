// The compiled schemas of custom kinds. A version is compiled on a worker, at the first write that
// needs it. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "services/store/operation/scope.h"

namespace kubus::structural {
class Schema;
}

namespace kubus::store {

// The kind CustomResourceDefinition.
const schema::KindInfo& definition_kind();

class Definitions {
 public:
  // Finds the schema of this version of a kind. kNotFound: the definition is gone.
  Step schema_of(const Scope& s, const schema::KindInfo& version,
                 std::shared_ptr<const structural::Schema>* schema);
  // Frees the schemas of a kind.
  void forget(uint16_t number) { by_number_.erase(number); }

 private:
  struct Compiled;
  struct Entry {
    std::string uid;
    int64_t generation = 0;
    std::map<std::string, std::shared_ptr<Compiled>> versions;
  };

  std::map<uint16_t, Entry> by_number_;
};

}  // namespace kubus::store
