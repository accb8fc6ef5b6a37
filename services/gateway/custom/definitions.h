// The definitions of custom kinds, read from the store when their schemas are needed. Loop thread
// only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "schemas/lib/structural/structural.h"

namespace kubus::gateway {

class Definitions {
 public:
  struct Schemas {
    // By API version, such as "example.com/v1".
    std::map<std::string, std::shared_ptr<const structural::Schema>> by_version;
    boost::json::value conversion_webhook;  // its clientConfig; null: there is none
  };
  using OnSchemas = std::function<void(const Result<std::shared_ptr<const Schemas>>&)>;

  Definitions(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}

  // Reads the kind's definition, and doesn't keep it. The Object is empty if it was deleted.
  void read(const schema::KindInfo& kind, const std::function<void(Result<Object>)>& done);
  // Passes the schemas of all versions, possibly at once; none if the definition was deleted.
  void schemas(const schema::KindInfo& kind, OnSchemas done);
  // Drops the schemas of a kind whose definition has changed.
  void drop(uint16_t number) { entries_.erase(number); }

 private:
  struct Entry {
    std::shared_ptr<const Schemas> schemas;  // null while they are read
    std::vector<OnSchemas> waiting;
  };

  void compile(const std::shared_ptr<Entry>& entry, const Object& definition);

  bus::Ports ports_;
  kit::Client& client_;
  std::map<uint16_t, std::shared_ptr<Entry>> entries_;
};

}  // namespace kubus::gateway
