// Follows the AddressSets that the rules of this node's Pods refer to, each on a lane of its own:
// the node hears about no others. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agents/proxy/policy/ruleset.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/ports/ports.h"

namespace kubus::proxy {

class AddressSets {
 public:
  // Calls `changed` with the key of a followed set after it was read or changed.
  AddressSets(bus::Ports ports, kit::Client& client,
              std::function<void(const std::string& key)> changed)
      : ports_(ports), client_(client), changed_(std::move(changed)) {}
  AddressSets(const AddressSets&) = delete;

  // Follows the sets with these keys ("NAMESPACE/NAME") and no others.
  void follow(const std::set<std::string>& keys);
  // Whether all of them were read.
  bool synced() const;
  // Whether all of them exist, too.
  bool complete() const;
  // Returns the elements of all these sets together. Unknown ones are empty.
  SharedElements elements(const std::set<std::string>& keys, ip::Family family);
  size_t size() const { return followed_.size(); }

 private:
  struct Followed {
    std::vector<std::unique_ptr<kit::Informer>> parts;
    std::map<ip::Family, SharedElements> elements;  // absent: to be read from the parts
  };
  // Several sets as one, kept while it is in use and its parts stay as they are.
  struct Union {
    std::vector<SharedElements> parts;
    SharedElements all;
    bool used = false;  // since the last call of follow()
  };

  void add_part(const std::string& key, Followed* followed);
  void on_part(const std::string& key);
  bool all_parts(bool (*holds)(const kit::Informer&)) const;
  static const SharedElements& elements_of(Followed* followed, ip::Family family);

  bus::Ports ports_;
  kit::Client& client_;
  std::function<void(const std::string& key)> changed_;
  std::map<std::string, Followed> followed_;
  std::map<std::pair<ip::Family, std::set<std::string>>, Union> unions_;
};

}  // namespace kubus::proxy
