#include "tests/incidents/variation.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <random>

#include "schemas/lib/base/replaced.h"

namespace kubus::incidents {
namespace {

template <class List>
auto one_of(const List& list, std::mt19937_64& random) {
  return list[random() % list.size()];
}

// Chooses a replacement for about two of three patterns.
Rewrites some_rewrites(const json::object& choices, std::mt19937_64& random) {
  Rewrites out;
  for (const auto& choice : choices) {
    if (random() % 3 != 0)
      out.emplace_back(choice.key(), plain(one_of(choice.value().as_array(), random)));
  }
  return out;
}

// Returns what the pattern's group captures in each match.
std::vector<std::string> captures_in(const std::string& text, const RE2& pattern) {
  std::vector<std::string> out;
  re2::StringPiece rest(text);
  for (std::string one; RE2::FindAndConsume(&rest, pattern, &one);) out.push_back(one);
  return out;
}

// Returns the words of the errors that the row can lead to.
std::vector<std::string> error_words_of(const Setup& setup, const json::object& choices) {
  std::string row = json::serialize(setup.incident), errors = string_in(choices, "words");
  for (const auto& image : object_in(setup.common, "images")) {
    if (row.find(std::string(image.key())) == std::string::npos) continue;
    for (const json::value& instruction : image.value().as_array())
      errors += " " + string_in(instruction, "error");
  }
  for (const std::string& fact : captures_in(row, R"("facts":\{"[^"]*":([^}]*))")) errors += fact;
  return captures_in(errors, R"(\b([a-z]{3,})\b)");
}

// Inserts a change by dave among the steps of the fault. Half of them come at the very same time as
// the next step.
void add_decoy(const json::object& choices, std::mt19937_64& random, Setup* setup) {
  std::string given = json::serialize(setup->incident.at("given"));
  std::vector<std::string> apps = captures_in(given, R"( app (\w+) )");
  apps.insert(apps.end(), {"web", contains_match(given, " pair ") ? "api" : "web"});
  std::vector<std::string> words = error_words_of(*setup, choices);
  std::string text = json::serialize(one_of(array_in(choices, "decoys"), random));
  std::string key = one_of(words, random);
  std::ranges::transform(key, key.begin(), [](char c) { return char(std::toupper(c)); });
  text = replaced(text, "$WORD", key);
  text = replaced(text, "$word", one_of(words, random));
  text = replaced(text, "$app", one_of(apps, random));
  json::array& steps = setup->incident.at("when").as_array();
  json::object step;
  const auto pause = static_cast<int>(random() % 24) - 12;
  step[fmt::format("aside {}", std::max(pause, 0))] = json::parse(text);
  steps.insert(steps.begin() + random() % (steps.size() + 1), step);
}

}  // namespace

Setup varied(Setup setup, const json::object& choices) {
  std::mt19937_64 random(setup.seed);
  for (const auto& field : object_in(setup.common, "defaults"))
    setup.incident.emplace(field.key(), field.value());
  auto apply = [](const Rewrites& rewrites, json::object* whole) {
    *whole = json::parse(rewritten(json::serialize(*whole), rewrites)).as_object();
  };
  apply(some_rewrites(object_in(choices, "faults"), random), &setup.incident);
  add_decoy(choices, random, &setup);
  Rewrites names = some_rewrites(object_in(choices, "names"), random);
  apply(names, &setup.incident);
  apply(names, &setup.common);
  setup.output = some_rewrites(object_in(choices, "output"), random);
  // These quote the original wording.
  for (const char* field : {"says", "lists"}) setup.incident.erase(field);
  setup.noise = setup.seed;
  // A change is blamed most easily if it is the only one.
  if (random() % 2 == 0) setup.seed = 0;
  setup.description = json::serialize(setup.incident.at("when"));
  return setup;
}

}  // namespace kubus::incidents
