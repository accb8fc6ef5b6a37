// The names of the cluster and what is known of each. A change of a Service touches only its own
// names, however many there are.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "agents/dns/zone/message.h"
#include "agents/dns/zone/records.h"

namespace kubus::dns {

using SharedRecords = std::shared_ptr<const std::vector<Record>>;

class Zone {
 public:
  struct Name {
    std::vector<const Record*> records;
    size_t children = 0;                                    // names directly below it
    std::vector<std::pair<uint16_t, SharedReply>> replies;  // encoded, by type; dropped by changes
  };

  explicit Zone(std::string domain);
  Zone(const Zone&) = delete;

  // Replaces the records of a Service, which are in order; none: it doesn't exist.
  void set(const std::string& service, std::vector<Record> records);
  // null: the name doesn't exist. A name without records exists if others are below it.
  Name* find(std::string_view wire);
  // Whether the name is the cluster's domain or below it.
  bool holds(std::string_view wire) const;

  // Answers leave out the addresses for which this holds, unless a name has no other, or its
  // Service publishes all.
  void avoid(std::function<bool(std::string_view address)> is_dead);
  bool avoids(std::string_view address) const { return is_dead_ && is_dead_(address); }

  const std::string& domain() const { return domain_; }
  const std::map<std::string, SharedRecords>& services() const { return services_; }
  size_t size() const { return names_.size(); }

  // Set while the zone may lack names such as 10-0-0-7.SERVICE behind a ClusterIP. Requests them,
  // and calls `done` once they are there or overdue, perhaps at once.
  std::function<void(std::function<void()> done)> request_endpoints;

 private:
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view s) const { return std::hash<std::string_view>()(s); }
  };
  void add(const Record& record);
  void remove(const std::vector<Record>& records);
  Name& touch(std::string_view wire);
  void drop_if_empty(std::string_view wire);

  std::string domain_, wire_domain_;
  std::unordered_map<std::string, Name, Hash, std::equal_to<>> names_;  // in wire format
  std::map<std::string, SharedRecords> services_;
  std::function<bool(std::string_view)> is_dead_;
};

}  // namespace kubus::dns
