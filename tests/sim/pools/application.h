// An application of the judge, and its files.
#pragma once

#include <boost/json/value.hpp>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::sim::pools {

// The numbers of the writes that have led to a claim's files. Each number is used once.
using Ledger = std::set<int>;

// It has the file `ledger`, and parts of equal size. A write replaces parts entirely and in place.
struct Claim {
  std::string name;
  int mib = 0;
  int max_parts = 0;        // that stay within its size
  std::string volume = {};  // once it is bound
};

// A Deployment with one Pod, whose container has the same name.
struct Application {
  std::string name;
  std::vector<Claim> claims;
  bool is_deleted = false;

  // ---- what the judge expects ----
  Ledger current = {};
  std::set<Ledger> permitted = {};  // that a person has ordered to replace `current`
  Ledger owed = {};                 // writes that must exist somewhere
};

boost::json::value manifest_of(const Claim& claim);
// `mark` becomes the key of an annotation of its Pods.
boost::json::value manifest_of(const Application& application, const std::string& mark);

Ledger read_ledger(const std::string& subvolume);
std::string path_of_part(const std::string& subvolume, int part);
// Writes the first `parts` parts, and then the ledger. Each is synced.
Status write_files(const std::string& subvolume, int parts, int64_t part_bytes,
                   const Ledger& ledger);

}  // namespace kubus::sim::pools
