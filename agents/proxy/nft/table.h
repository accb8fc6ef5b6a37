// The content of the kernel's nftables table. Pure.
#pragma once

#include <map>
#include <set>
#include <string>

#include "agents/proxy/dataplane.h"
#include "agents/proxy/nft/elements.h"

namespace kubus::proxy {

// "kubus-CLUSTER-ID" as nftables takes it. The id tells clusters of one name on one machine apart;
// "": "kubus-CLUSTER", the name that earlier versions used.
std::string table_name(const std::string& cluster, const std::string& id);

// The same nftables commands for a table of another name.
std::string renamed(const std::string& commands, const std::string& from, const std::string& to);

// The table of one family: that of the options' ranges, which the frontends must have too.
class Table : public Ruleset {
 public:
  explicit Table(RuleOptions options);

  void set(const std::string& service, const std::vector<Frontend>& frontends) override;
  std::string changes() override;
  std::string whole() override;
  std::string text() const override;
  size_t size() const override { return elements_.size(); }
  std::unique_ptr<Ruleset> blank() const override { return std::make_unique<Table>(options_); }
  const RuleOptions& options() const { return options_; }
  const Elements& elements() const { return values_; }

 private:
  struct Element {
    std::string value;
    // Services; several can hold an element that only depends on an address.
    std::set<std::string> holders;
  };
  struct Share {
    Elements elements;
    Numbers numbers;
  };
  bool may_have(const std::string& service, const ElementKey& key) const;
  void give(const std::string& service, const ElementKey& key, const std::string& value);
  void take(const std::string& service, const ElementKey& key);
  std::string chain_for(const std::string& value, std::set<std::string>* chains) const;
  std::string render(std::set<std::string>* chains) const;
  std::string expand(std::string_view pattern) const;
  std::string maps() const;
  std::string frame() const;

  RuleOptions options_;
  ip::Family family_;
  std::string table_;  // with its family: "ip kubus"
  std::map<ElementKey, Element> elements_;
  Elements values_;                           // the desired state
  std::map<ElementKey, std::string> before_;  // of changed elements: the value in the kernel
  std::set<ElementKey> fresh_;                // elements that the kernel doesn't have yet
  std::map<ElementKey, std::set<std::string>> rejected_;  // Services that wanted what another has
  std::set<std::string> successors_;                      // those for which something became free
  std::map<std::string, Share> by_service_;
  std::set<std::string> chains_;  // that exist in the kernel
};

// A table for each family. Their changes are one transaction.
class DualStackTables : public Ruleset {
 public:
  DualStackTables(RuleOptions v4, RuleOptions v6) : v4_(std::move(v4)), v6_(std::move(v6)) {}

  void set(const std::string& service, const std::vector<Frontend>& frontends) override;
  std::string changes() override { return v4_.changes() + v6_.changes(); }
  std::string whole() override { return v4_.whole() + v6_.whole(); }
  std::string text() const override { return v4_.text() + v6_.text(); }
  size_t size() const override { return v4_.size() + v6_.size(); }
  std::unique_ptr<Ruleset> blank() const override {
    return std::make_unique<DualStackTables>(v4_.options(), v6_.options());
  }

 private:
  Table v4_, v6_;
};

}  // namespace kubus::proxy
