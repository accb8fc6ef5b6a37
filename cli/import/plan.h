// Decides what becomes of each object of the old cluster. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/import/inventory.h"

namespace kubus::cli::moving {

struct PlanOptions {
  // Resources, or objects as Item::name() writes them. A namespace includes its content.
  std::vector<std::string> skipped = {};
  std::map<std::string, std::string> nodes = {};  // new names by old ones
};

enum class Verdict : uint8_t { kAsItIs, kTranslated, kCannotCome, kExists, kImported, kLeftOut };

struct Step {
  const Item* item = nullptr;
  Verdict verdict = Verdict::kAsItIs;
  std::vector<std::string> notes = {};  // the translations, or why it doesn't come
  json::value manifest = {};            // null: it doesn't come
  json::value status = {};              // null: controllers write it

  bool is_new() const { return verdict <= Verdict::kTranslated; }
};

struct ImportPlan {
  std::vector<Step> steps;  // in the order of their creation
  std::set<std::string> warnings;
  std::set<std::string> obstacles;  // if there are any, nothing may be imported
};

// `here`: this cluster's nodes, namespaces, claims and classes, and what `old` has too.
ImportPlan plan_import(const Inventory& old, const Inventory& here, const PlanOptions& options);

// `all`: names every object, instead of counting some.
std::string plan_text(const ImportPlan& plan, const Inventory& old, bool all);

// `manager`: an entry of managedFields.
bool manages_status(const json::value& manager);
// Returns whether every cluster creates the object, so that only its settings can come.
bool is_always_there(const Item& item);

}  // namespace kubus::cli::moving
