// The scripts of snippets and annotations as rules of a backend. Pure.
#pragma once

#include <map>
#include <set>
#include <string>

#include "services/common/kinds/nginx/script.h"

namespace kubus::ingress {

// One for each script of a backend. A script that tests the path needs the variable txn.plain.
class ScriptRules {
 public:
  // `name` keeps its variables and ACLs apart from those of other scripts.
  explicit ScriptRules(std::string name, const nginx::Script& script = {});

  // Returns the text as one word, which is valid in all rules after early(), and for responses.
  std::string text(const nginx::Template& pieces);
  // The rules before authentication, which need the request as the client has sent it.
  std::string early() const { return reads_ + early_ + inputs_; }
  // The rules that change the request for the Pod, and the response.
  const std::string& late() const { return late_; }

 private:
  void add(const nginx::Step& step);
  void add_capture(const nginx::Test& test, const std::string& condition);
  void add_answer(const nginx::Step& step, const std::string& condition);
  void add_header(const nginx::Step& step, const std::string& condition);
  std::string condition_of(const nginx::Step& step);
  std::string variable_of(const nginx::Piece& piece);

  std::string name_;
  std::map<nginx::Piece, std::string> variables_;
  std::map<std::string, std::string> acls_;  // names by definition
  std::set<nginx::Piece> groups_;            // that the script reads
  std::string reads_, early_, inputs_, late_;
};

}  // namespace kubus::ingress
