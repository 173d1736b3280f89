#pragma once
#include "sidecar/core/follower.h"
