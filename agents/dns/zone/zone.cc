#include "agents/dns/zone/zone.h"

#include <functional>

#include "agents/dns/zone/name.h"

namespace kubus::dns {

Zone::Zone(std::string domain) : domain_(std::move(domain)), wire_domain_(wire_name(domain_)) {}

void Zone::set(const std::string& service, std::vector<Record> records) {
  auto at = services_.find(service);
  if (at == services_.end() ? records.empty() : *at->second == records) return;
  SharedRecords before = at == services_.end() ? nullptr : at->second;
  auto now = std::make_shared<const std::vector<Record>>(std::move(records));
  // First the new ones: names that stay keep their place.
  for (const Record& r : *now) add(r);
  if (before) remove(*before);
  if (now->empty()) {
    services_.erase(service);
  } else {
    services_[service] = std::move(now);
  }
}

void Zone::add(const Record& record) {
  std::string wire = wire_name(record.name);
  if (!wire.empty()) touch(wire).records.push_back(&record);
}

void Zone::remove(const std::vector<Record>& records) {
  const Record *first = records.data(), *last = first + records.size();
  auto removed = [=](const Record* r) {
    return !std::less<>()(r, first) && std::less<>()(r, last);
  };
  for (const Record* r = first; r != last; ++r) {
    if (r != first && r->name == r[-1].name) continue;  // they are in order
    std::string wire = wire_name(r->name);
    auto at = names_.find(wire);
    if (at == names_.end()) continue;
    std::erase_if(at->second.records, removed);
    at->second.replies.clear();
    drop_if_empty(wire);
  }
}

// Creates the name if necessary, and those above it up to the domain.
Zone::Name& Zone::touch(std::string_view wire) {
  auto [at, fresh] = names_.try_emplace(std::string(wire));
  Name& name = at->second;  // stays in its place while others are added
  name.replies.clear();
  if (fresh && wire.size() > wire_domain_.size() && holds(wire)) ++touch(parent_of(wire)).children;
  return name;
}

void Zone::drop_if_empty(std::string_view wire) {
  auto at = names_.find(wire);
  if (at == names_.end() || !at->second.records.empty() || at->second.children > 0) return;
  names_.erase(at);
  if (wire.size() <= wire_domain_.size() || !holds(wire)) return;
  std::string_view parent = parent_of(wire);
  if (auto above = names_.find(parent); above != names_.end()) --above->second.children;
  drop_if_empty(parent);
}

void Zone::avoid(std::function<bool(std::string_view)> is_dead) {
  is_dead_ = std::move(is_dead);
  for (auto& [wire, name] : names_) name.replies.clear();
}

Zone::Name* Zone::find(std::string_view wire) {
  auto at = names_.find(wire);
  return at == names_.end() ? nullptr : &at->second;
}

bool Zone::holds(std::string_view wire) const {
  return is_within(wire, wire_domain_);
}

}  // namespace kubus::dns
