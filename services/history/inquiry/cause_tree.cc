#include "services/history/inquiry/cause_tree.h"
#include "schemas/lib/base/printable.h"

#include <algorithm>
#include <boost/json.hpp>

namespace kubus::inquiry {

namespace json = boost::json;

CauseTree::CauseTree(std::vector<CauseNode> nodes, std::set<uint64_t> marked)
    : marked_(std::move(marked)) {
  for (CauseNode& node : nodes) nodes_.emplace(node.revision, std::move(node));
  for (auto& [revision, node] : nodes_) {
    // A cause is earlier than its effect; anything else would be a cycle.
    std::erase_if(node.causes, [&, own = revision](uint64_t cause) {
      return !nodes_.contains(cause) || cause >= own;
    });
    if (!nodes_.contains(node.previous) || node.previous >= revision) node.previous = 0;
    for (uint64_t cause : node.causes) effects_[cause].push_back(revision);
    if (node.causes.empty() && node.previous != 0) effects_[node.previous].push_back(revision);
  }
}

uint64_t CauseTree::parent_of(const CauseNode& node) const {
  return node.causes.empty() ? node.previous
                             : *std::max_element(node.causes.begin(), node.causes.end());
}

void CauseTree::print(uint64_t revision, const std::string& indent, std::string* out) const {
  const CauseNode& node = nodes_.at(revision);
  *out += indent + (marked_.contains(revision) ? "* " : "- ") + node.text;
  uint64_t under = parent_of(node);
  std::string others;
  for (uint64_t cause : node.causes) {
    if (cause != under) others += " " + std::to_string(cause);
  }
  if (!others.empty()) *out += "  (also because of" + others + ")";
  *out += "\n";
  for (const std::string& note : node.notes) *out += indent + "      " + printable(note) + "\n";
  auto effects = effects_.find(revision);
  if (effects == effects_.end()) return;
  for (uint64_t effect : effects->second) {
    if (parent_of(nodes_.at(effect)) == revision) print(effect, indent + "  ", out);
  }
}

std::string CauseTree::text() const {
  std::string out;
  for (const auto& [revision, node] : nodes_) {
    if (parent_of(node) == 0) print(revision, "", &out);
  }
  return out;
}

json::value CauseTree::json() const {
  json::array all;
  for (const auto& [revision, node] : nodes_) {
    json::array causes, notes;
    for (uint64_t cause : node.causes) causes.push_back(cause);
    for (const std::string& note : node.notes) notes.emplace_back(note);
    all.push_back(json::object{{"revision", revision},
                               {"target", node.target},
                               {"text", node.text},
                               {"causes", std::move(causes)},
                               {"notes", std::move(notes)},
                               {"object", node.previous},
                               {"asked", marked_.contains(revision)}});
  }
  return all;
}

std::string CauseTree::dot() const {
  std::string out = "digraph why {\n  rankdir=TB; node [shape=box];\n";
  for (const auto& [revision, node] : nodes_) {
    std::string label = node.text;
    for (const std::string& note : node.notes) label += "\n" + note;
    out += "  r" + std::to_string(revision) + " [label=" + json::serialize(json::value(label)) +
           (marked_.contains(revision) ? ", style=bold" : "") + "];\n";
    for (uint64_t cause : node.causes)
      out += "  r" + std::to_string(cause) + " -> r" + std::to_string(revision) + ";\n";
    if (node.causes.empty() && node.previous != 0)
      out += "  r" + std::to_string(node.previous) + " -> r" + std::to_string(revision) +
             " [style=dashed];\n";
  }
  return out + "}\n";
}

}  // namespace kubus::inquiry
