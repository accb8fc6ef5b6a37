// Causes and effects as a text tree, as JSON and as DOT. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace kubus::inquiry {

struct CauseNode {
  uint64_t revision = 0;
  std::vector<uint64_t> causes;
  uint64_t previous = 0;           // an earlier change of the object: the parent without causes
  std::string text;                // one line
  std::string target;              // "pods/default/web"
  std::vector<std::string> notes;  // lines below `text`
};

class CauseTree {
 public:
  // `marked`: the revisions that the user asked about.
  CauseTree(std::vector<CauseNode> nodes, std::set<uint64_t> marked);

  // Returns a tree from the first causes to the last effects. A change appears once, below the
  // newest of its causes; its line names the others.
  std::string text() const;
  boost::json::value json() const;
  std::string dot() const;

 private:
  void print(uint64_t revision, const std::string& indent, std::string* out) const;
  // The revision below which text() shows the node; 0: it is a root.
  uint64_t parent_of(const CauseNode& node) const;

  std::map<uint64_t, CauseNode> nodes_;
  std::map<uint64_t, std::vector<uint64_t>> effects_;
  std::set<uint64_t> marked_;
};

}  // namespace kubus::inquiry
