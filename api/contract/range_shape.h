// Predicates for the options of a RangeRequest that make it more than a plain scan in key order: filters and sorting.
#pragma once

#include "api/contract/requests.h"

namespace regent::api {

// Whether the request filters keys by their create revision or mod revision.
inline bool HasRevisionFilters(const RangeRequest& request) {
  return request.min_mod_revision.value != 0 || request.max_mod_revision.value != 0 ||
         request.min_create_revision.value != 0 || request.max_create_revision.value != 0;
}

// Whether the result has an order other than that of ascending keys.
inline bool NeedsSorting(const RangeRequest& request) {
  return request.sort_target != SortTarget::kKey || request.sort_order == SortOrder::kDescend;
}

}  // namespace regent::api
