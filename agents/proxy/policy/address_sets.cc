#include "agents/proxy/policy/address_sets.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

#include "schemas/addresses/v1/addresses_generated.h"

namespace kubus::proxy {
namespace {

// Returns the element for an address of an AddressSet: "10.0.0.1", "10.0.0.1:80/TCP" or
// "[fd00::1]:80/TCP"; "" if it is malformed or of the other family. Nothing else may reach a
// command.
std::string element_of(std::string_view text, ip::Family family) {
  if (text.find('/') == std::string_view::npos) return ip::canonical(text, family);
  size_t colon = text.rfind(':');
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  std::string address = ip::canonical(host, family);
  if (address.empty()) return "";
  uint16_t port = 0;
  const char* end = text.data() + text.size();
  auto [at, error] = std::from_chars(text.data() + colon + 1, end, port);
  std::string_view rest(at, static_cast<size_t>(end - at));
  const char* protocol = rest == "/TCP"    ? "tcp"
                         : rest == "/UDP"  ? "udp"
                         : rest == "/SCTP" ? "sctp"
                                           : nullptr;
  if (error != std::errc() || !protocol) return "";
  return fmt::format("{} . {} . {}", address, protocol, port);
}

Object only_object_of(const kit::Informer& part) {
  return part.all().empty() ? Object() : part.all().begin()->second;
}

const addresses::v1::AddressSetSpec* spec_of(const Object& set) {
  return set ? set.as<addresses::v1::AddressSet>()->spec() : nullptr;
}

bool is_continued(const Object& set) {
  const auto* spec = spec_of(set);
  return spec && spec->continued().value_or(false);
}

}  // namespace

void AddressSets::follow(const std::set<std::string>& keys) {
  std::erase_if(followed_, [&](const auto& f) { return !keys.count(f.first); });
  for (auto at = unions_.begin(); at != unions_.end();)
    at = std::exchange(at->second.used, false) ? std::next(at) : unions_.erase(at);
  for (const std::string& key : keys) {
    auto [at, fresh] = followed_.try_emplace(key);
    if (fresh) add_part(key, &at->second);
  }
}

void AddressSets::add_part(const std::string& key, Followed* followed) {
  size_t slash = key.find('/'), number = followed->parts.size();
  std::string name = policy::part_name(key.substr(slash + 1), number);
  kit::Informer& part = *followed->parts.emplace_back(std::make_unique<kit::Informer>(
      ports_, client_,
      kit::InformerOptions{.kind = &schema::builtin_kind("kubus.io", "addresssets"),
                           .ns = key.substr(0, slash),
                           .field_selector = "metadata.name=" + name}));
  part.on_change([this, key](const kit::Informer::Change&) { on_part(key); });
  part.on_synced([this, key] { on_part(key); });
  part.start();
}

void AddressSets::on_part(const std::string& key) {
  Followed& followed = followed_.at(key);
  followed.elements.clear();
  for (size_t i = 0; i < followed.parts.size(); ++i) {
    bool last = i + 1 == followed.parts.size();
    bool continued = is_continued(only_object_of(*followed.parts[i]));
    if (continued && last) add_part(key, &followed);
    // Never the one that reports a change: all before it are continued.
    if (!continued && !last) followed.parts.resize(i + 1);
  }
  changed_(key);
}

bool AddressSets::all_parts(bool (*holds)(const kit::Informer&)) const {
  return std::all_of(followed_.begin(), followed_.end(), [&](const auto& f) {
    return std::all_of(f.second.parts.begin(), f.second.parts.end(),
                       [&](const auto& part) { return holds(*part); });
  });
}

bool AddressSets::synced() const {
  return all_parts([](const kit::Informer& part) { return part.synced(); });
}

bool AddressSets::complete() const {
  return all_parts([](const kit::Informer& part) { return !part.all().empty(); });
}

const SharedElements& AddressSets::elements_of(Followed* followed, ip::Family family) {
  SharedElements& known = followed->elements[family];
  if (known) return known;
  std::vector<std::string> elements;
  for (const auto& part : followed->parts) {
    Object object = only_object_of(*part);
    const auto* spec = spec_of(object);
    if (!spec || !spec->addresses()) continue;
    for (const auto* address : *spec->addresses()) {
      if (std::string e = element_of(address->string_view(), family); !e.empty())
        elements.push_back(std::move(e));
    }
  }
  return known = share(std::move(elements));
}

SharedElements AddressSets::elements(const std::set<std::string>& keys, ip::Family family) {
  Union& u = unions_[{family, keys}];
  u.used = true;
  std::vector<SharedElements> parts;
  for (const std::string& key : keys) {
    if (auto followed = followed_.find(key); followed != followed_.end())
      parts.push_back(elements_of(&followed->second, family));
  }
  if (u.parts == parts) return u.all;
  u.parts = std::move(parts);
  if (u.parts.size() == 1) return u.all = u.parts.front();
  std::vector<std::string> all;
  for (const SharedElements& part : u.parts) all.insert(all.end(), part->begin(), part->end());
  return u.all = share(std::move(all));
}

}  // namespace kubus::proxy
