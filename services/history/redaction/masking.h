// Removes values from the events that leave for an export.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "services/history/redaction/redact.h"

namespace kubus::store {

class Masking {
 public:
  // "configmaps:data.password", "deployments.apps/web:spec.template": a resource, optionally a
  // name, and a path as in `kubus purge`. kBadRequest names the error.
  static Result<Masking> of(const std::vector<std::string>& paths, const schema::Registry& kinds);
  bool empty() const { return kinds_.empty(); }
  bool covers(uint16_t kind) const { return kinds_.contains(kind); }
  // Whether a path applies to objects of that kind and name.
  bool covers(uint16_t kind, std::string_view name) const;
  // Returns the event without the masked values and copies of them in the same version; nullopt: it
  // has none. kInternal: it can't be masked.
  Result<std::optional<Buffer>> mask(uint16_t kind, ByteView event) const;

 private:
  struct Rule {
    std::string name;  // "" : any
    std::shared_ptr<const Redactor> redactor;
  };
  std::map<uint16_t, std::vector<Rule>> kinds_;
};

}  // namespace kubus::store
