// What can't be translated, with its place: errors prevent the translation, notes say what has no
// effect.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/compose/node.h"

namespace kubus::cli::compose {

class Report {
 public:
  void error(const Node& at, const std::string& what) {
    errors_.push_back(at.place() + ": " + what);
  }
  void note(const Node& at, const std::string& what) { note(at.place() + ": " + what); }
  // Services that share an anchor or a file get one note.
  void note(const std::string& text) {
    if (noted_.insert(text).second) notes_.push_back(text);
  }
  void note_unset(const std::string& place, const std::set<std::string>& variables) {
    for (const std::string& name : variables)
      note(place + ": the variable " + name + " isn't set, and counts as empty");
  }

  const std::vector<std::string>& errors() const { return errors_; }
  const std::vector<std::string>& notes() const { return notes_; }

 private:
  std::vector<std::string> errors_, notes_;
  std::set<std::string> noted_;
};

}  // namespace kubus::cli::compose
