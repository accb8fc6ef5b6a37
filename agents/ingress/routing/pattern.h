// Regular expressions, which haproxy evaluates by PCRE2.
#pragma once

#include <memory>
#include <string>

namespace kubus::ingress {

// Returns the expression for the whole of a text.
std::string whole(const std::string& pattern);
// Returns the expression for a part of a text.
std::string anywhere(const std::string& pattern);
// Makes haproxy give up on a result of whole() or anywhere() after 200,000 steps.
std::string bounded(const std::string& pattern);
// Returns an expression that matches all texts, except those for which bounded() may give up.
// haproxy takes that for a mismatch, with which a request could get past a protection.
std::string decidable(const std::string& pattern);
// Returns why haproxy would refuse whole(pattern), and with it a whole configuration; "": it
// wouldn't.
std::string check_pattern(const std::string& pattern);
// Returns a simple expression for all decoded paths that start as this path or regular expression
// does, which may itself be invalid or of any length.
std::string rough_pattern(const std::string& path, bool is_pattern);

// A valid regular expression for whole texts.
class Pattern {
 public:
  explicit Pattern(const std::string& pattern);
  bool matches(const std::string& text) const;

 private:
  std::shared_ptr<void> code_;
};

}  // namespace kubus::ingress
