// The steps of a Release, with the lines that its command prints when they are done. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "services/history/releasing/plan.h"

namespace kubus::cli {

struct Line {
  enum class Type : uint8_t {
    kResult,  // for standard output
    kNote,
    kWarning  // of the store about a write; a command that sends the write gets it anyway
  };
  std::string text;
  Type type = Type::kResult;
};

struct Script {
  std::string ns;  // of the Release
  releasing::Plan plan = {};
  std::multimap<size_t, Line> lines = {};      // by the number of steps that must be done
  std::map<size_t, std::string> remarks = {};  // by step: a further line for its error
  std::optional<size_t> transaction = {};      // the step

  releasing::Step& add_wait(releasing::Action action, const ObjectKey& subject);
  releasing::Step& add_write(const ObjectKey& subject, wire::RequestT request);
  // Sorts the operations as inquiry::send_transaction() does. `guard` has no kind if there is none.
  void add_transaction(const std::vector<ObjectKey>& subjects, const ObjectKey& guard,
                       wire::RequestT request);
  // The line follows the steps that were added so far.
  void say(std::string text, Line::Type type = Line::Type::kResult);

  bool changes_something() const;
};

}  // namespace kubus::cli
