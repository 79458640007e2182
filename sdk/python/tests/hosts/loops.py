"""Tests for pytest-asyncio, whose loop for the module stays open while each function has its own."""

import pytest

from application import async_work


@pytest.mark.asyncio(loop_scope="module")
async def test_first():
    assert await async_work() == 3


@pytest.mark.parametrize("_", range(3))
@pytest.mark.asyncio
async def test_own_loop(_):
    assert await async_work() == 3


@pytest.mark.asyncio(loop_scope="module")
async def test_last():
    assert await async_work() == 3
