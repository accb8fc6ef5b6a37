#include "agents/proxy/nft/elements.h"

#include <algorithm>
#include <set>

namespace kubus::proxy {
namespace {

std::string join(std::initializer_list<std::string> parts) {
  std::string out;
  for (const std::string& p : parts) out += (out.empty() ? "" : " . ") + p;
  return out;
}

std::string target_of(const Endpoint& e) {
  return join({e.address, std::to_string(e.port)});
}

// Endpoints that stay keep their numbers; the last ones fill the gaps.
std::vector<Endpoint> ordered(const std::vector<Endpoint>& before,
                              const std::vector<Endpoint>& wanted) {
  std::set<Endpoint> now(wanted.begin(), wanted.end());
  std::vector<Endpoint> out(std::min(before.size(), now.size())), late;
  for (size_t i = 0; i < before.size(); ++i) {
    auto at = now.find(before[i]);
    if (at == now.end()) continue;
    i < out.size() ? void(out[i] = *at) : late.push_back(*at);
    now.erase(at);
  }
  late.insert(late.end(), now.begin(), now.end());
  auto next = late.begin();
  for (Endpoint& e : out) {
    if (e.address.empty()) e = *next++;
  }
  out.insert(out.end(), next, late.end());
  return out;
}

// Returns a different number for each endpoint. It comes from a hash, to be the same after a
// restart, and leaves the upper half of a connection's mark to other programs. 0 is never used.
std::map<Endpoint, uint64_t> slots_of(const std::vector<Endpoint>& endpoints) {
  constexpr uint64_t kSlots = 0xffff;
  std::map<Endpoint, uint64_t> out;
  std::set<uint64_t> taken;
  for (const Endpoint& e : endpoints) {
    uint64_t slot = 1 + stable_hash(target_of(e)) % kSlots;
    while (!taken.insert(slot).second) ++slot;
    out[e] = slot;
  }
  return out;
}

class ElementWriter {
 public:
  explicit ElementWriter(const Numbers& before) : before_(before) {}

  void write(const Frontend& f) {
    if (f.protocol.empty()) return serve_all_ports(f);
    bool node = f.address.empty();
    std::string family = node ? "node" : "cluster";
    std::string key = join({f.protocol, std::to_string(f.port)});
    if (!node) key = join({f.address, key});
    if (!f.sources.empty()) put("guarded", key, "");
    for (const std::string& range : f.sources) put("sources", join({key, range}), "");
    const char* kind = f.hides_pods ? (node ? "n" : "e") : (node ? "k" : "c");
    if (f.endpoints.empty() && !f.served_elsewhere) return put(family + "_empty", key, "");
    serve(family, kind, key, f.endpoints, f.affinity);
    if (f.outside) serve(family + "_local", node ? "m" : "l", key, *f.outside, f.affinity);
  }

  Elements elements;
  Numbers numbers;

 private:
  // Without endpoints, the address is rejected like each unserved one.
  void serve_all_ports(const Frontend& f) {
    size_t count = 0;
    for (const Endpoint& e : f.endpoints) {
      put("hairpin", join({e.address, e.address}), "");
      put("address_endpoints", join({f.address, std::to_string(count++)}), e.address);
    }
    if (count > 0) put("addresses", f.address, "goto w" + std::to_string(count));
  }

  // `family`: the prefix of the maps. `kind`: the first letter of the chains.
  void serve(const std::string& family, const std::string& kind, const std::string& key,
             const std::vector<Endpoint>& endpoints, int affinity) {
    if (endpoints.empty()) return put(family + "_ports", key, "drop");
    std::string name = family + " " + key;
    auto old = before_.find(name);
    std::vector<Endpoint> list =
        ordered(old == before_.end() ? std::vector<Endpoint>() : old->second, endpoints);
    for (const Endpoint& e : list) put("hairpin", join({e.address, e.address}), "");
    if (affinity > 0) {
      put(family + "_ports", key,
          "goto " + kind + "a" + std::to_string(list.size()) + "t" + std::to_string(affinity));
      std::map<Endpoint, uint64_t> slots = slots_of(endpoints);
      for (size_t i = 0; i < list.size(); ++i) {
        std::string slot = std::to_string(slots.at(list[i]));
        put(family + "_picks", join({key, std::to_string(i)}), slot);
        put(family + "_slots", join({key, slot}), target_of(list[i]));
      }
    } else {
      put(family + "_ports", key, "goto " + kind + std::to_string(list.size()));
      for (size_t i = 0; i < list.size(); ++i) {
        put(family + "_endpoints", join({key, std::to_string(i)}), target_of(list[i]));
      }
    }
    numbers[name] = std::move(list);
  }

  void put(const std::string& map, const std::string& key, const std::string& value) {
    elements[{map, key}] = value;
  }

  const Numbers& before_;
};

}  // namespace

Elements elements_of(const std::vector<Frontend>& frontends, Numbers* numbers) {
  ElementWriter writer(*numbers);
  for (const Frontend& f : frontends) writer.write(f);
  *numbers = std::move(writer.numbers);
  return std::move(writer.elements);
}

}  // namespace kubus::proxy
