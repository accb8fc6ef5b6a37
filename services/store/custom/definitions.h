// The compiled schemas of custom kinds. A version is compiled on a worker, at the first write that
// needs it. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "services/store/executor/scope.h"

namespace kubus::structural {
class Schema;
}

namespace kubus::store {

// The kind CustomResourceDefinition.
const schema::KindInfo& definition_kind();
// Returns the error for a request whose kind or version isn't served.
Error no_such_resource(std::string_view group, std::string_view resource);

class Definitions {
 public:
  // Returns the schema of this version of a kind, or the error of SideWork::defer(). kNotFound: the
  // definition is gone.
  Result<std::shared_ptr<const structural::Schema>> schema_of(const Scope& s,
                                                              const schema::KindInfo& version);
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
