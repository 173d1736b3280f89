#pragma once
/* The short deadline, at which the guard halts its child (N2). It accompanies every fencing deadline. */
#include <stdint.h>

#include "base/instant.h"

struct guard_halt {
    int64_t revision; /* names the short lease (N1); 0: there is none */
    struct mono at;
};
